package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Looks for lost objects in the target, on behalf of all keyspaces that this member leads. An idle
 * keyspace checks its own backup only every few hours. A call of {@link #turn} costs one listing
 * and at most one check, until it finds something missing. One thread at a time, except for {@link
 * #losses}.
 */
final class TargetMonitor {
    private static final String WORK = "list the target";

    /**
     * A check that is younger than this many heartbeat intervals is not repeated without a reason,
     * because each request may cost money.
     */
    private static final int FRESH_BEATS = 10;

    /**
     * The least number of heartbeat intervals between two checks of all keyspaces. One keyspace
     * that keeps losing objects must not keep all others checking.
     */
    private static final int SWEEP_BEATS = 60;

    /** A keyspace that this member leads and has checked, with the time of its last check. */
    private record Checked(String name, KeyspaceBackup backup, long checkedNanos) {}

    private final Target keyspaces;
    private final long freshNanos;
    private final long sweepNanos;
    private final Clock clock;
    private Map<KeyspaceBackup, Long> seenLosses = Map.of();
    private volatile long losses;
    private long sweptNanos;

    /**
     * @param keyspaces the target's folder that contains a folder for each keyspace
     */
    TargetMonitor(Target keyspaces, BackupSchedule.Pace pace, Clock clock) {
        this.keyspaces = keyspaces;
        this.freshNanos = FRESH_BEATS * pace.heartbeatNanos();
        this.sweepNanos = SWEEP_BEATS * pace.heartbeatNanos();
        this.clock = clock;
        this.sweptNanos = clock.monotonicNanos() - sweepNanos;
    }

    /** How often any keyspace has found objects missing or unreadable, up to the last turn. */
    long losses() {
        return losses;
    }

    /**
     * Lists the keyspaces' folders, and asks for a check of each backup whose folder is missing,
     * and of the one with the oldest check. After a loss, it asks for checks of all.
     *
     * @param running the backups of this member's replicas, with the names of their keyspaces
     */
    void turn(Map<KeyspaceBackup, String> running) {
        boolean hasNewLoss = countLosses(running.keySet());
        // Collect these before the listing, so that each had its folder when the listing began.
        List<Checked> checked =
                running.entrySet().stream().flatMap(TargetMonitor::checked).toList();
        Set<String> folders;
        try {
            folders = checked.isEmpty() ? Set.of() : Set.copyOf(keyspaces.folders());
        } catch (IOException | RuntimeException | LinkageError e) {
            checked.forEach(each -> progress(each.backup()).problems.put(WORK, Failures.text(e)));
            return;
        }
        running.keySet().forEach(each -> progress(each).problems.remove(WORK));
        long now = clock.monotonicNanos();
        // Whatever has deleted one keyspace's objects, such as a lifecycle rule, may have hit all.
        boolean sweeps = hasNewLoss && now - sweptNanos >= sweepNanos;
        if (sweeps) {
            sweptNanos = now;
        }
        checked.stream()
                .filter(each -> sweeps || !folders.contains(each.name()))
                .forEach(each -> each.backup().checkSoon());
        checked.stream()
                .filter(each -> now - each.checkedNanos() >= freshNanos)
                // A check that fails tries again by itself, and would always be the oldest.
                .filter(each ->
                        !progress(each.backup()).problems.containsKey(BackupMaintenance.CHECK))
                .max(Comparator.comparingLong(each -> now - each.checkedNanos()))
                .ifPresent(oldest -> oldest.backup().checkSoon());
    }

    private static Stream<Checked> checked(Map.Entry<KeyspaceBackup, String> replica) {
        WriterSession.Proof proof = progress(replica.getKey()).proof();
        return proof == null
                ? Stream.of()
                : Stream.of(new Checked(replica.getValue(), replica.getKey(), proof.nanos()));
    }

    private static BackupProgress progress(KeyspaceBackup backup) {
        return backup.backup().context().progress();
    }

    /** Adds the keyspaces' new losses to {@link #losses}, and returns whether there were any. */
    private boolean countLosses(Set<KeyspaceBackup> running) {
        Map<KeyspaceBackup, Long> now = new HashMap<>();
        long before = losses;
        long total = before;
        for (KeyspaceBackup each : running) {
            long count = each.backup().context().metrics().losses.value();
            total += count - seenLosses.getOrDefault(each, 0L);
            now.put(each, count);
        }
        seenLosses = now;
        losses = total;
        return total > before;
    }
}
