package dev.plinth.lab.torture.cluster;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/**
 * A file system of limited size, which can be filled without using up the user's disk space. It is
 * a tmpfs in its own mount namespace: only processes that are started inside can see it, and it
 * disappears when they and the holder process have exited.
 */
public final class SmallDisk implements AutoCloseable {
    private static final int MEBIBYTES = 400;
    private static final int KEYSPACE_MEBIBYTES = 150;
    private static final int BLOCK_BYTES = 4096;
    private static final int BLOCKS_AT_ONCE = 256;
    private static final long END_SECONDS = 10;
    private static final String READY = "mounted";

    private final Path folder;
    private final Process holder;
    private final boolean isRoot;

    /**
     * Mounts the file system.
     *
     * @param folder created if missing
     * @param keyspaces how many busy ones need room beside the main store
     * @throws IOException with the reason if this machine does not allow it
     */
    public SmallDisk(Path folder, int keyspaces, ProcessGuardian guardian) throws IOException {
        this.folder = folder;
        this.isRoot = Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0);
        Files.createDirectories(folder);
        List<String> command = new ArrayList<>(List.of("unshare", "--mount"));
        if (!isRoot) {
            command.addAll(List.of("--user", "--map-root-user"));
        }
        command.addAll(
                List.of(
                        "/bin/sh",
                        "-c",
                        String.format(
                                Locale.ROOT,
                                "mount -t tmpfs -o size=%dm tmpfs \"$1\" && echo %s && exec cat",
                                MEBIBYTES + keyspaces * KEYSPACE_MEBIBYTES,
                                READY),
                        "holder",
                        folder.toString()));
        // The holder lives until this process closes its standard input.
        holder = guardian.start(new ProcessBuilder(command).redirectErrorStream(true));
        byte[] response = new byte[1024];
        int length = Math.max(0, holder.getInputStream().read(response));
        String text = new String(response, 0, length, StandardCharsets.UTF_8).strip();
        if (!text.equals(READY)) {
            close();
            throw new IOException(text.isEmpty() ? "the kernel does not allow it" : text);
        }
    }

    /** The mount point, as processes inside the namespace see it. */
    Path folder() {
        return folder;
    }

    /** Translates a path inside the namespace to one that this process can open. */
    Path seenFromOutside(Path inside) {
        return Path.of(String.format(Locale.ROOT, "/proc/%d/root%s", holder.pid(), inside));
    }

    /** The command prefix that starts a process inside the namespace. */
    List<String> entry() {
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

    /** Fills up the remaining space. */
    void fill() {
        byte[] zeros = new byte[BLOCK_BYTES * BLOCKS_AT_ONCE];
        for (int bytes = zeros.length; bytes >= BLOCK_BYTES; bytes /= 2) {
            try (OutputStream out = Files.newOutputStream(balloon(bytes))) {
                while (true) {
                    out.write(zeros, 0, bytes);
                }
            } catch (IOException _) {
                // No space for a block of this size, but perhaps for a smaller one.
            }
        }
    }

    void empty() throws IOException {
        for (int bytes = BLOCK_BYTES * BLOCKS_AT_ONCE; bytes >= BLOCK_BYTES; bytes /= 2) {
            Files.deleteIfExists(balloon(bytes));
        }
    }

    private Path balloon(int bytes) {
        return seenFromOutside(folder).resolve("balloon-" + bytes);
    }

    @Override
    public void close() {
        try {
            holder.getOutputStream().close();
            if (!holder.waitFor(END_SECONDS, TimeUnit.SECONDS)) {
                holder.destroyForcibly();
            }
        } catch (IOException _) {
            holder.destroyForcibly();
        } catch (InterruptedException _) {
            holder.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }
}
