package dev.plinth.lab.torture.keyspaces;

import dev.plinth.lab.torture.cluster.TortureMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The threads, file descriptors and files that a member's process holds at one moment. A torture
 * round compares two of these to find what deleted keyspaces have leaked.
 *
 * @param threads the names of the threads
 * @param descriptors what each file descriptor refers to
 * @param files the files that it has mapped, and the folders of its keyspaces
 */
record MemberResources(List<String> threads, List<String> descriptors, List<String> files) {
    /**
     * This many additional threads do not count as a leak. The JVM and the member start some
     * threads for each core only when there is work.
     */
    private static final int TOLERATED_THREADS =
            40 + 8 * Runtime.getRuntime().availableProcessors();

    /**
     * This many additional descriptors per member and per keyspace do not count as a leak. They are
     * for idle connections between peers, and for the files of the logs.
     */
    private static final int TOLERATED_DESCRIPTORS = 32;

    /** Matches a path in a replica's folder. The group is the keyspace's cluster ID. */
    private static final Pattern REPLICA = Pattern.compile("/keyspaces/[-a-z0-9]+\\.([0-9a-f]+)");

    static MemberResources of(TortureMember member) throws IOException {
        Path process = Path.of("/proc/" + member.pid());
        List<String> threads = new ArrayList<>();
        List<String> descriptors = new ArrayList<>();
        for (Path task : list(process.resolve("task"))) {
            try {
                threads.add(Files.readString(task.resolve("comm")).strip());
            } catch (IOException _) {
                // It has just ended.
            }
        }
        for (Path descriptor : list(process.resolve("fd"))) {
            try {
                descriptors.add(Files.readSymbolicLink(descriptor).toString());
            } catch (NoSuchFileException _) {
                // It has just been closed.
            }
        }
        List<String> files = new ArrayList<>(Files.readAllLines(process.resolve("maps")));
        // A half-made folder may stay until the next start.
        list(member.keyspacesFolder()).stream()
                .map(Path::toString)
                .filter(folder -> !folder.endsWith(".tmp"))
                .forEach(files::add);
        return new MemberResources(threads, descriptors, files);
    }

    private static List<Path> list(Path folder) throws IOException {
        try (Stream<Path> entries = Files.list(folder)) {
            return entries.toList();
        }
    }

    /**
     * Returns what has leaked, or null if nothing has.
     *
     * @param before the member's resources when it had the same keyspaces, and had not served any
     *     traffic yet
     * @param ids the cluster IDs of the keyspaces that exist
     * @param members the number of members in the cluster
     */
    @Nullable String findLeakSince(MemberResources before, Collection<String> ids, int members) {
        for (String file : Stream.concat(descriptors.stream(), files.stream()).toList()) {
            Matcher replica = REPLICA.matcher(file);
            if (replica.find() && !ids.contains(replica.group(1))) {
                return "it still has a file of a keyspace that is gone: " + file;
            }
        }
        int tolerated = TOLERATED_DESCRIPTORS * (members + ids.size());
        if (descriptors.size() > before.descriptors.size() + tolerated) {
            return "it had %s descriptors, and now has %s: %s"
                    .formatted(before.descriptors.size(), descriptors.size(), descriptors);
        }
        if (threads.size() > before.threads.size() + TOLERATED_THREADS) {
            return "it had %s threads, and now has %s: %s"
                    .formatted(before.threads.size(), threads.size(), threads);
        }
        return null;
    }
}
