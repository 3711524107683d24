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
 * keyspace checks its own backup only every few hours. As long as nothing is missing, a call of
 * {@link #poll} costs one listing and at most one check. One thread at a time, except for {@link
 * #losses}.
 */
final class TargetMonitor {
    private static final String PROBLEM_KEY = "list the target";

    /**
     * A check that is younger than this many heartbeat intervals is not repeated without a reason,
     * because each request may cost money.
     */
    private static final int RECHECK_AFTER_HEARTBEATS = 10;

    /**
     * The least number of heartbeat intervals between two sweeps. A sweep checks all keyspaces. One
     * keyspace that keeps losing objects must not keep all others checking.
     */
    private static final int SWEEP_HEARTBEATS = 60;

    /** A keyspace that this member leads and has checked, with the time of its last check. */
    private record CheckedKeyspace(String name, KeyspaceBackup backup, long checkedNanos) {}

    private final Target keyspacesFolder;
    private final long recheckAfterNanos;
    private final long sweepIntervalNanos;
    private final Clock clock;
    private Map<KeyspaceBackup, Long> seenLosses = Map.of();
    private volatile long losses;
    private long lastSweepNanos;

    /**
     * @param keyspacesFolder the target's folder that contains a folder for each keyspace
     */
    TargetMonitor(Target keyspacesFolder, BackupSchedule.Pace pace, Clock clock) {
        this.keyspacesFolder = keyspacesFolder;
        this.recheckAfterNanos = RECHECK_AFTER_HEARTBEATS * pace.heartbeatNanos();
        this.sweepIntervalNanos = SWEEP_HEARTBEATS * pace.heartbeatNanos();
        this.clock = clock;
        this.lastSweepNanos = clock.monotonicNanos() - sweepIntervalNanos;
    }

    /**
     * How often any keyspace has found objects missing or unreadable, up to the last {@link #poll}.
     */
    long losses() {
        return losses;
    }

    /**
     * Lists the keyspaces' folders, and asks for a check of each backup whose folder is missing,
     * and of the one with the oldest check. After a loss, it asks for checks of all.
     *
     * @param running the backups of this member's replicas, with the names of their keyspaces
     */
    void poll(Map<KeyspaceBackup, String> running) {
        boolean hasNewLoss = countLosses(running.keySet());
        // Collect these before the listing, so that each had its folder when the listing began.
        List<CheckedKeyspace> checked =
                running.entrySet().stream().flatMap(TargetMonitor::checked).toList();
        Set<String> folders;
        try {
            folders = checked.isEmpty() ? Set.of() : Set.copyOf(keyspacesFolder.folders());
        } catch (IOException | RuntimeException | LinkageError e) {
            checked.forEach(
                    each -> progress(each.backup()).problems.put(PROBLEM_KEY, Failures.text(e)));
            return;
        }
        running.keySet().forEach(each -> progress(each).problems.remove(PROBLEM_KEY));
        long now = clock.monotonicNanos();
        // Whatever has deleted one keyspace's objects, such as a lifecycle rule, may have hit all.
        boolean sweeps = hasNewLoss && now - lastSweepNanos >= sweepIntervalNanos;
        if (sweeps) {
            lastSweepNanos = now;
        }
        checked.stream()
                .filter(each -> sweeps || !folders.contains(each.name()))
                .forEach(each -> each.backup().checkSoon());
        checked.stream()
                .filter(each -> now - each.checkedNanos() >= recheckAfterNanos)
                // A check that fails tries again by itself, and would always be the oldest.
                .filter(each ->
                        !progress(each.backup())
                                .problems
                                .containsKey(BackupMaintenance.CHECK_PROBLEM_KEY))
                .max(Comparator.comparingLong(each -> now - each.checkedNanos()))
                .ifPresent(oldest -> oldest.backup().checkSoon());
    }

    private static Stream<CheckedKeyspace> checked(Map.Entry<KeyspaceBackup, String> replica) {
        WriterSession.CheckResult lastCheck = progress(replica.getKey()).lastCheck();
        return lastCheck == null
                ? Stream.of()
                : Stream.of(
                        new CheckedKeyspace(
                                replica.getValue(), replica.getKey(), lastCheck.startedNanos()));
    }

    private static BackupProgress progress(KeyspaceBackup backup) {
        return backup.backup().context().progress();
    }

    /** Adds the keyspaces' new losses to {@link #losses}, and returns whether there were any. */
    private boolean countLosses(Set<KeyspaceBackup> running) {
        Map<KeyspaceBackup, Long> currentLosses = new HashMap<>();
        long before = losses;
        long total = before;
        for (KeyspaceBackup each : running) {
            long count = each.backup().context().metrics().losses.value();
            total += count - seenLosses.getOrDefault(each, 0L);
            currentLosses.put(each, count);
        }
        seenLosses = currentLosses;
        losses = total;
        return total > before;
    }
}
