package dev.plinth.lab.torture.faults;

import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.lab.torture.cluster.ActiveKeyspace;
import dev.plinth.lab.torture.cluster.Eventually;
import dev.plinth.lab.torture.cluster.KeyspaceApi;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.tools.cluster.Folders;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The fault {@code damage} of a torture round. It kills a member, ruins the files of that member's
 * replica of one keyspace, and then has the replica repaired.
 */
record Damage(ActiveKeyspace keyspace, Part damagedPart) {
    /**
     * How many bytes at the start of a file are overwritten: enough for both meta pages of a
     * database.
     */
    private static final int RUINED_BYTES = 8 << 10;

    /** Which part of the replica is ruined: its whole folder, its database file, or its log. */
    enum Part {
        FOLDER,
        DATABASE,
        LOG
    }

    /**
     * Derives the keyspace and the part from the fault's time, so that a round with the same seed
     * makes the same choice.
     */
    static Damage of(Fault fault, List<ActiveKeyspace> keyspaces) {
        int number = Math.toIntExact(fault.at().toMillis());
        Part[] parts = Part.values();
        return new Damage(
                keyspaces.get(number / parts.length % keyspaces.size()),
                parts[number % parts.length]);
    }

    String describe() {
        String part =
                switch (damagedPart) {
                    case FOLDER -> "folder";
                    case DATABASE -> "database";
                    case LOG -> "log";
                };
        return " (the %s of keyspace %s)".formatted(part, keyspace.name());
    }

    /**
     * Kills the member, ruins the files, and starts it again. Returns when the keyspace has all its
     * replicas again. No other member may lose data meanwhile.
     *
     * @param repairsItself whether the member repairs the replica without being asked; otherwise
     *     this method asks it, as an operator would
     * @throws IOException if the keyspace does not recover
     */
    void inflict(TortureMember victim, boolean repairsItself)
            throws IOException, InterruptedException {
        // First wait until the keyspace has all its replicas. A group that is still adding a new
        // member may need the victim's replica for its majority.
        requireNoProblem(keyspace.awaitAllReplicas());
        victim.kill();
        try {
            ruin(victim.keyspacesFolder().resolve(keyspace.name() + "." + keyspace.entry().id()));
        } finally {
            victim.startAgain();
        }
        KeyspaceApi api = new KeyspaceApi(victim);
        requireNoProblem(
                Eventually.awaitNoProblem(() -> {
                    ReplicaReport replica = replica(api);
                    if (replica.role() == ReplicaReport.Role.STOPPED && !repairsItself) {
                        var _ = api.repair(keyspace.name());
                    }
                    return replica.isRunning() ? keyspace.problemAt(victim) : replica.toString();
                }));
        requireNoProblem(keyspace.awaitAllReplicas());
    }

    private ReplicaReport replica(KeyspaceApi api) throws IOException {
        return api.report(MemberReport.Detail.REPLICAS).replicas().stream()
                .filter(each -> each.keyspaceId().equals(keyspace.entry().id()))
                .findFirst()
                .orElseThrow(() -> new IOException("the member does not list the keyspace"));
    }

    private void requireNoProblem(@Nullable String problem) throws IOException {
        if (problem != null) {
            throw new IOException(
                    "keyspace %s has not recovered: %s".formatted(keyspace.name(), problem));
        }
    }

    private void ruin(Path folder) throws IOException {
        switch (damagedPart) {
            case FOLDER -> Folders.delete(folder);
            case DATABASE -> overwriteHead(folder.resolve("member/snap/db"));
            case LOG -> {
                try (Stream<Path> files = Files.list(folder.resolve("member/wal"))) {
                    for (Path file : files.toList()) {
                        if (file.toString().endsWith(".wal")) {
                            overwriteHead(file);
                        }
                    }
                }
            }
        }
    }

    private static void overwriteHead(Path file) throws IOException {
        byte[] junk = new byte[RUINED_BYTES];
        Arrays.fill(junk, (byte) 0x5a);
        Files.write(file, junk, StandardOpenOption.WRITE);
    }
}
