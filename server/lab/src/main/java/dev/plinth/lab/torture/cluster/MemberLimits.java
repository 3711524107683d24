package dev.plinth.lab.torture.cluster;

import java.util.List;
import java.util.Locale;
import java.util.random.RandomGenerator;

/**
 * The limits that the members of a torture round are started with. Most are much smaller than in
 * production. So members take snapshots, delete log files and end batches within seconds, and not
 * within months.
 *
 * @param snapshotCount entries between two snapshots
 * @param catchUpEntries entries that stay in the log for slow followers after a snapshot
 * @param backendBatch changes in a transaction of the database file
 * @param compactionBatch revisions that a compaction processes at once
 * @param logFiles number of old log files that are kept
 * @param catchUpMebibytes size of the entries that stay for slow followers
 */
public record MemberLimits(
        int snapshotCount,
        int catchUpEntries,
        int backendBatch,
        int compactionBatch,
        int logFiles,
        int electionMillis,
        int catchUpMebibytes) {
    private static final int[] SNAPSHOT_COUNTS = {50, 300, 1_000, 10_000};
    private static final int[] CATCH_UP_ENTRIES = {10, 100, 1_000, 5_000};
    private static final int[] BACKEND_BATCHES = {1, 100, 10_000};
    private static final int[] COMPACTION_BATCHES = {10, 100, 1_000};
    private static final int[] LOG_FILES = {1, 5};
    private static final int[] ELECTION_MILLIS = {1_000, 1_000, 3_000};
    private static final int[] CATCH_UP_MEBIBYTES = {4, 16};

    /** Chooses each limit at random. */
    public static MemberLimits draw(RandomGenerator random) {
        return new MemberLimits(
                pick(SNAPSHOT_COUNTS, random),
                pick(CATCH_UP_ENTRIES, random),
                pick(BACKEND_BATCHES, random),
                pick(COMPACTION_BATCHES, random),
                pick(LOG_FILES, random),
                pick(ELECTION_MILLIS, random),
                pick(CATCH_UP_MEBIBYTES, random));
    }

    private static int pick(int[] values, RandomGenerator random) {
        return values[random.nextInt(values.length)];
    }

    List<String> flags() {
        return List.of(
                "--snapshot-count=" + snapshotCount,
                "--snapshot-catchup-entries=" + catchUpEntries,
                "--backend-batch-limit=" + backendBatch,
                "--compaction-batch-limit=" + compactionBatch,
                "--max-wals=" + logFiles,
                "--election-timeout=" + electionMillis,
                "--snapshot-catchup-bytes=" + (catchUpMebibytes << 20));
    }

    @Override
    public String toString() {
        return String.format(
                Locale.ROOT,
                "snapshots every %,d entries, %,d or %d MiB kept for followers, batches of %,d, compaction by %,d, %d log files, election timeout %,d ms",
                snapshotCount,
                catchUpEntries,
                catchUpMebibytes,
                backendBatch,
                compactionBatch,
                logFiles,
                electionMillis);
    }
}
