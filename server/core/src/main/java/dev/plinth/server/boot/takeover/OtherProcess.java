package dev.plinth.server.boot.takeover;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Another process, as {@code /proc} shows it. In a take-over, the old and the new process use this
 * class to find, watch and stop each other. A process that is not visible there, such as one with
 * the ID 0, looks as if it had ended.
 */
final class OtherProcess {
    private static final Path PROC = Path.of("/proc");

    // The states of sockets in /proc/net/tcp.
    private static final String LISTENING = "0A";
    private static final String ESTABLISHED = "01";

    private final long pid;
    private final Path folder;

    /**
     * The handle includes the start time of the process, so a later process with the same ID is not
     * mistaken for it.
     */
    private final Optional<ProcessHandle> handle;

    OtherProcess(long pid) {
        this.pid = pid;
        this.folder = PROC.resolve(Long.toString(pid));
        this.handle = pid > 0 ? ProcessHandle.of(pid) : Optional.empty();
    }

    /** The effective user ID of the calling process. */
    static int ownUser() {
        return new OtherProcess(ProcessHandle.current().pid()).user();
    }

    long pid() {
        return pid;
    }

    /** The process that holds the exclusive {@code flock} of a file; null if none is visible. */
    static @Nullable OtherProcess lockHolderOf(Path file) throws IOException {
        // A line looks like "1: FLOCK ADVISORY WRITE 4711 fe:00:1234 0 EOF". Only the inode is
        // compared, because on some file systems the device differs from the file's. The process
        // that took the lock may have passed it on, so each candidate is checked.
        String inode = ":" + Files.getAttribute(file, "unix:ino");
        for (String line : lines(PROC.resolve("locks"))) {
            String[] words = words(line);
            if (words.length > 5 && words[1].equals("FLOCK") && words[5].endsWith(inode)) {
                OtherProcess candidate = new OtherProcess(Long.parseLong(words[4]));
                if (candidate.hasLocked(file)) {
                    return candidate;
                }
            }
        }
        return null;
    }

    private boolean hasLocked(Path file) {
        return descriptors().stream()
                .filter(descriptor -> isSameFile(descriptor, file))
                .flatMap(descriptor ->
                        lines(folder.resolve("fdinfo").resolve(descriptor.getFileName())).stream())
                .anyMatch(line -> line.matches("lock:.*FLOCK.*WRITE.*"));
    }

    /** Whether the process has a segment of the write-ahead log in this directory open. */
    boolean hasWalOpen(Path walDir) {
        for (Path descriptor : descriptors()) {
            // Only the file's name is taken from the descriptor, because its path may differ from
            // ours: the process may be in another mount namespace, and etcd opens the first segment
            // in a temporary folder.
            Path name = Path.of(linkTarget(descriptor)).getFileName();
            if (name != null
                    && name.toString().endsWith(".wal")
                    && isSameFile(descriptor, walDir.resolve(name))) {
                return true;
            }
        }
        return false;
    }

    /** The TCP ports on which the process listens. */
    Set<Integer> listeningPorts() {
        Set<Integer> ports = new HashSet<>();
        tcpSockets(LISTENING).forEach(words -> ports.add(port(words[1])));
        return ports;
    }

    /** The remote address of each established TCP connection to these ports, by its inode. */
    Map<String, String> connectionsTo(Set<Integer> ports) {
        Map<String, String> addresses = new HashMap<>();
        for (String[] words : tcpSockets(ESTABLISHED)) {
            if (ports.contains(port(words[2]))) {
                addresses.put(words[9], words[2]);
            }
        }
        return addresses;
    }

    /**
     * The process's TCP sockets in a state. Each has the columns sl, local_address, rem_address,
     * st, tx:rx, tr:when, retrnsmt, uid, timeout and inode.
     */
    private List<String[]> tcpSockets(String state) {
        Set<String> targets = new HashSet<>();
        descriptors().forEach(descriptor -> targets.add(linkTarget(descriptor)));
        return Stream.of("tcp", "tcp6")
                .flatMap(table -> lines(PROC.resolve("self/net").resolve(table)).stream())
                .map(OtherProcess::words)
                .filter(words ->
                        words.length > 9
                                && words[3].equals(state)
                                && targets.contains("socket:[" + words[9] + "]"))
                .toList();
    }

    private static int port(String address) {
        return Integer.parseInt(address.substring(address.indexOf(':') + 1), 16);
    }

    /** The bytes of the process's memory that the kernel cannot take back, unlike cached files. */
    long unreclaimableBytes() {
        // Both values are in KiB.
        return (Long.parseLong(statusWord("RssAnon:", 1, "0"))
                        + Long.parseLong(statusWord("RssShmem:", 1, "0")))
                << 10;
    }

    /** The effective user ID of the process; -1 if it has ended. */
    int user() {
        return (int) Long.parseLong(statusWord("Uid:", 2, "-1"));
    }

    String name() {
        return statusWord("Name:", 1, "unknown");
    }

    /** Sends SIGTERM. Returns false if that is not allowed. */
    boolean terminate() {
        return handle.map(ProcessHandle::destroy).orElse(false) || hasEnded();
    }

    /** Sends SIGKILL. Returns false if that is not allowed, or the process is not visible. */
    boolean kill() {
        return handle.map(ProcessHandle::destroyForcibly).orElse(false);
    }

    /**
     * Whether the process has begun to exit. Linux frees its memory first. The process may then
     * still hold locks and ports, although {@code /proc} shows none of its files.
     */
    boolean isEnding() {
        return statusWord("VmSize:", 1, "").isEmpty() || hasEnded();
    }

    /**
     * Like {@link #isEnding}, but false for a process that was never visible, which may still run.
     */
    boolean isKnownToBeEnding() {
        return handle.isPresent() && isEnding();
    }

    /**
     * Whether the process has closed all its files. That is so if it is gone, and also if it is a
     * zombie (state Z) whose other threads have ended.
     */
    boolean hasEnded() {
        return !handle.map(ProcessHandle::isAlive).orElse(false)
                || (statusWord("State:", 1, "Z").equals("Z")
                        && statusWord("Threads:", 1, "1").equals("1"));
    }

    /** Waits until the process has ended. Returns false if the time is over first. */
    boolean awaitEnd(Duration limit, Clock clock) {
        return Polling.until(this::hasEnded, limit, clock);
    }

    /**
     * Finds the line of {@code /proc/PID/status} that begins with {@code key}, and returns its word
     * in {@code column}. The key is column 0. Returns {@code otherwise} if there is no such word.
     */
    private String statusWord(String key, int column, String otherwise) {
        return lines(folder.resolve("status")).stream()
                .map(OtherProcess::words)
                .filter(words -> words[0].equals(key) && words.length > column)
                .map(words -> words[column])
                .findFirst()
                .orElse(otherwise);
    }

    private List<Path> descriptors() {
        try (Stream<Path> all = Files.list(folder.resolve("fd"))) {
            return all.toList();
        } catch (IOException | UncheckedIOException _) {
            return List.of();
        }
    }

    private static String linkTarget(Path descriptor) {
        try {
            return Files.readSymbolicLink(descriptor).toString();
        } catch (IOException _) {
            return "";
        }
    }

    private static boolean isSameFile(Path descriptor, Path file) {
        try {
            return Files.isSameFile(descriptor, file);
        } catch (IOException _) {
            return false;
        }
    }

    private static List<String> lines(Path file) {
        try {
            return Files.readAllLines(file, ISO_8859_1);
        } catch (IOException _) {
            return List.of();
        }
    }

    private static String[] words(String line) {
        return line.strip().split("\\s+", -1);
    }
}
