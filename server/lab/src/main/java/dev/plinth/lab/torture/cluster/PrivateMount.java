package dev.plinth.lab.torture.cluster;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/**
 * A file system for a member's data in its own mount namespace, with which a torture round injects
 * disk faults. The <em>holder</em> is a shell that mounts the file system, and lives until this JVM
 * closes the shell's input or dies. Only processes that are started inside the namespace can see
 * the file system. It disappears when they and the holder have exited.
 */
abstract class PrivateMount implements AutoCloseable {
    /** What the holder prints when a step has succeeded. */
    static final String DONE = "done";

    private static final long EXIT_TIMEOUT_SECONDS = 10;

    private final Path mountPoint;
    private final Process holder;
    private final boolean isRoot;

    /**
     * Waits until the holder has mounted the file system.
     *
     * @throws IOException with the reason if it cannot
     */
    PrivateMount(Path mountPoint, Process holder) throws IOException {
        this.mountPoint = mountPoint;
        this.holder = holder;
        this.isRoot = isRoot();
        try {
            awaitDone();
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    static boolean isRoot() throws IOException {
        return Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0);
    }

    /**
     * Creates the mount point, and returns the builder of the holder.
     *
     * @param script the shell script that the holder runs. It gets the mount point as {@code $1}
     */
    static ProcessBuilder holderBuilder(Path mountPoint, String script) throws IOException {
        Files.createDirectories(mountPoint);
        // setsid gives the holder a session of its own, so that it survives a signal to this
        // process's group, and can clean up.
        List<String> command = new ArrayList<>(List.of("setsid", "unshare", "--mount"));
        if (!isRoot()) {
            command.addAll(List.of("--user", "--map-root-user"));
        }
        command.addAll(List.of("/bin/sh", "-c", script, "holder", mountPoint.toString()));
        return new ProcessBuilder(command).redirectErrorStream(true);
    }

    /** Sends the holder a line, and waits for its response. */
    final void sendToHolder(String line) throws IOException {
        holder.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
        holder.getOutputStream().flush();
        awaitDone();
    }

    private void awaitDone() throws IOException {
        String line = holder.inputReader(StandardCharsets.UTF_8).readLine();
        if (!DONE.equals(line)) {
            throw new IOException(line == null ? "the kernel does not allow it" : line);
        }
    }

    /** The mount point, as processes inside the namespace see it. */
    public final Path mountPoint() {
        return mountPoint;
    }

    /** Translates a path inside the namespace to one that this process can open. */
    public final Path seenFromOutside(Path inside) {
        return Path.of(String.format(Locale.ROOT, "/proc/%d/root%s", holder.pid(), inside));
    }

    /** The command prefix that starts a process inside the namespace. */
    public final List<String> nsenterPrefix() {
        List<String> words =
                new ArrayList<>(
                        List.of(
                                "nsenter",
                                "--target=" + holder.pid(),
                                "--mount",
                                "--wd=" + new File("").getAbsolutePath()));
        if (!isRoot) {
            words.addAll(List.of("--user", "--preserve-credentials"));
        }
        return words;
    }

    /**
     * Closes the holder's input, and waits a while for its exit. It never kills the holder, which
     * may still have to thaw a frozen file system.
     */
    @Override
    public final void close() {
        try {
            holder.getOutputStream().close();
            var _ = holder.waitFor(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (IOException _) {
            // The holder has exited already.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
