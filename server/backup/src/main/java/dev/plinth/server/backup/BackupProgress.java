package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Moment;
import dev.plinth.walio.io.Clock;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The state that the threads of a backup share: how far the uploads and checks have come, and how
 * far they are asked to go. The methods compute their results on each call, so the reported lag
 * also grows while a call to the target hangs. Any thread.
 */
final class BackupProgress {
    /** Stands for a time that is not set, or for a pause without an end. */
    static final long NEVER = Long.MAX_VALUE;

    /** After a successful check, new uploads count as restorable for this many check intervals. */
    private static final int CHECKS_VALID = 6;

    private static final double NANOS_PER_SECOND = 1e9;

    /** The lag that counts as trouble while nothing is known to be restorable. */
    private static final double FIRST_CHECK_SECONDS = 5;

    private static final double LAG_SECONDS_MAX = 60;

    /** The index up to which changes should be uploaded without waiting for the interval. */
    final AtomicLong wantedUpload = new AtomicLong();

    /** The index up to which the target should be checked without waiting for the interval. */
    final AtomicLong wantedCheck = new AtomicLong();

    /**
     * Whether the target should be checked now, although nothing has been uploaded since the last
     * check.
     */
    final AtomicBoolean isRecheckWanted = new AtomicBoolean();

    /** A new full copy is wanted unless the newest one began at this index or later. */
    final AtomicLong wantedCopy = new AtomicLong();

    /** The last error of each kind of work that keeps failing. */
    final Map<String, String> problems = new ConcurrentSkipListMap<>();

    /** The session in which this member writes to the target; null while it does not. */
    volatile @Nullable WriterSession session;

    /** Since when the oldest change waits for its upload. */
    volatile long waitingSinceNanos = NEVER;

    /** Since when this member has led without being sure that all uploads can be restored. */
    volatile long brokenSinceNanos = NEVER;

    /** How many parts the copy in progress has stored; -1 if there is none. */
    volatile int copiedParts = -1;

    private final BackupLeadership member;
    private final Clock clock;
    private final long validNanos;
    private final long quiescentNanos;

    BackupProgress(BackupLeadership member, Clock clock, BackupSchedule.Pace pace) {
        this.member = member;
        this.clock = clock;
        this.quiescentNanos = pace.quiescentNanos();
        this.validNanos = CHECKS_VALID * Math.max(pace.checkNanos(), pace.heartbeatNanos() / 2);
    }

    /** What the last check has found; null if there was none, or its session is over. */
    WriterSession.@Nullable Proof proof() {
        return proof(session);
    }

    private WriterSession.@Nullable Proof proof(@Nullable WriterSession current) {
        return current == null || current.isLost || !current.isLedBy(member) ? null : current.proof;
    }

    /** Whether everything that has been uploaded can be restored, according to a recent check. */
    boolean isWhole() {
        WriterSession current = session;
        WriterSession.Proof proof = proof(current);
        return current != null && proof != null && extendsToUploads(current, proof);
    }

    /**
     * Whether a check has found no gap, and is so recent that the uploads since then count as
     * restorable too. An idle keyspace's check lasts longer.
     */
    private boolean extendsToUploads(WriterSession current, WriterSession.Proof proof) {
        long nanos = validNanos + (proof.reaches(current.uploaded.moment()) ? quiescentNanos : 0);
        return proof.isWhole() && clock.monotonicNanos() - proof.nanos() < nanos;
    }

    /** The newest moment that can be restored with this member's key; null if it knows none. */
    @Nullable Moment restorable() {
        WriterSession current = session;
        WriterSession.Proof proof = proof(current);
        if (current == null || proof == null) {
            return null;
        }
        return extendsToUploads(current, proof) ? current.uploaded.moment() : proof.reached();
    }

    double lagSeconds() {
        long since = Math.min(waitingSinceNanos, brokenSinceNanos);
        return since == NEVER || !member.leads() ? 0 : secondsSince(since);
    }

    /**
     * Whether the backup keeps failing or lags too far behind. A new leader gets a few seconds for
     * its first check.
     */
    boolean isInTrouble() {
        return !problems.isEmpty()
                || lagSeconds() > (restorable() == null ? FIRST_CHECK_SECONDS : LAG_SECONDS_MAX);
    }

    double secondsSince(long nanos) {
        return Math.max(0, clock.monotonicNanos() - nanos) / NANOS_PER_SECOND;
    }
}
