package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.OtherHistory;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The state that the threads of a backup share: how far the uploads and checks have come, and how
 * far they are asked to go. A <em>check</em> finds out what can be restored from the target, which
 * is the backup's directory or bucket. The methods compute their results on each call, so the
 * reported lag also grows while a call to the target hangs. Any thread.
 */
final class BackupProgress {
    /** Stands for a time that is not set, or for a pause without an end. */
    static final long NEVER = Long.MAX_VALUE;

    /** After a successful check, new uploads count as restorable for this many check intervals. */
    private static final int CHECK_VALID_INTERVALS = 6;

    private static final double NANOS_PER_SECOND = 1e9;

    /** The highest tolerated lag while no check has found anything restorable. */
    private static final double FIRST_CHECK_SECONDS = 5;

    private static final double LAG_SECONDS_MAX = 60;

    /** The index up to which changes should be uploaded without waiting for the interval. */
    final AtomicLong wantedUploadIndex = new AtomicLong();

    /** The index up to which the target should be checked without waiting for the interval. */
    final AtomicLong wantedCheckIndex = new AtomicLong();

    /**
     * Whether the target should be checked now, although nothing has been uploaded since the last
     * check.
     */
    final AtomicBoolean isRecheckWanted = new AtomicBoolean();

    /** A new full copy is wanted unless the newest one began at this index or later. */
    final AtomicLong requestedCopyIndex = new AtomicLong();

    /** The last error of each kind of work that keeps failing. */
    final Map<String, String> problems = new ConcurrentSkipListMap<>();

    /** The session in which this member writes to the target; null while it does not. */
    volatile @Nullable WriterSession session;

    /**
     * While the target refuses the label of a new session: a session for the cluster's last
     * segment, in which objects only expire. That may free the space for the label.
     */
    volatile @Nullable WriterSession expiryOnlySession;

    /** When the oldest change that is not uploaded yet began to wait. */
    volatile long waitingSinceNanos = NEVER;

    /** Since when this leader has been unsure whether all uploads can be restored. */
    volatile long unverifiedSinceNanos = NEVER;

    /** How many parts the copy in progress has stored; -1 if there is none. */
    volatile int copiedParts = -1;

    private final BackupLeadership leadership;
    private final Clock clock;
    private final long checkValidNanos;
    private final long idleCheckIntervalNanos;

    BackupProgress(BackupLeadership leadership, Clock clock, BackupSchedule.Pace pace) {
        this.leadership = leadership;
        this.clock = clock;
        this.idleCheckIntervalNanos = pace.idleCheckIntervalNanos();
        this.checkValidNanos =
                CHECK_VALID_INTERVALS
                        * Math.max(pace.checkIntervalNanos(), pace.heartbeatNanos() / 2);
    }

    /** What the last check has found; null if there was none, or its session is over. */
    WriterSession.@Nullable CheckResult lastCheck() {
        return lastCheck(session);
    }

    private WriterSession.@Nullable CheckResult lastCheck(@Nullable WriterSession current) {
        return current == null || current.isSegmentLost || !current.isStillLeader(leadership)
                ? null
                : current.lastCheck;
    }

    /** Whether everything that has been uploaded can be restored, according to a recent check. */
    boolean areUploadsRestorable() {
        WriterSession current = session;
        WriterSession.CheckResult check = lastCheck(current);
        return current != null && check != null && isStillValid(current, check);
    }

    /**
     * Whether a check has found no gap, and is so recent that the uploads since then count as
     * restorable too. An idle keyspace's check stays valid for longer.
     */
    private boolean isStillValid(WriterSession current, WriterSession.CheckResult check) {
        // The store counts as idle if the check has reached the last upload.
        long validNanos =
                checkValidNanos
                        + (check.isRestorableUpTo(current.uploadedUpTo.moment())
                                ? idleCheckIntervalNanos
                                : 0);
        return check.coversAllUploads()
                && clock.monotonicNanos() - check.startedNanos() < validNanos;
    }

    /** The newest moment that can be restored with this member's key; null if it knows none. */
    @Nullable Moment newestRestorable() {
        WriterSession current = session;
        WriterSession.CheckResult check = lastCheck(current);
        if (current == null || check == null) {
            return null;
        }
        return isStillValid(current, check)
                ? current.uploadedUpTo.moment()
                : check.restorableUpTo();
    }

    /** The histories of other clusters; empty while this member has no session. */
    List<OtherHistory> otherHistories() {
        WriterSession current = session;
        return current == null || !current.isStillLeader(leadership) ? List.of() : current.others;
    }

    /** How many histories of other clusters have this relation to the cluster. */
    long countOthers(OtherHistory.Relation relation) {
        return otherHistories().stream().filter(each -> each.relation() == relation).count();
    }

    double lagSeconds() {
        long since = Math.min(waitingSinceNanos, unverifiedSinceNanos);
        return since == NEVER || !leadership.leads() ? 0 : secondsSince(since);
    }

    /**
     * Whether the backup keeps failing or lags too far behind. A new leader gets a few seconds for
     * its first check.
     */
    boolean isInTrouble() {
        return !problems.isEmpty()
                || lagSeconds()
                        > (newestRestorable() == null ? FIRST_CHECK_SECONDS : LAG_SECONDS_MAX);
    }

    double secondsSince(long nanos) {
        return Math.max(0, clock.monotonicNanos() - nanos) / NANOS_PER_SECOND;
    }
}
