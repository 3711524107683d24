package dev.plinth.server.replication.maintenance;

import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * On the leader, compacts history that is older than the configured retention. A failed compaction
 * is retried in the next turn. If someone else has already compacted, that counts as success.
 *
 * <p>One thread calls {@link #compactIfDue}, every {@link #intervalNanos}.
 */
public final class AutoCompaction {
    private static final long HOUR_NANOS = 3_600_000_000_000L;
    private static final long REVISION_INTERVAL_NANOS = 300_000_000_000L;
    private static final int SAMPLES_PER_PERIOD = 10;

    /** Decides which revision to compact. */
    private interface Policy {
        /**
         * Decides whether a compaction is due. Each turn calls this, also on a follower, and the
         * policy may record the current revision.
         *
         * @return the revision to compact; 0 or less for none
         */
        long dueRevision(long currentRevision, long nowNanos);

        /** Records that the history has been compacted at this revision. */
        void compacted(long revision, long nowNanos);

        /** The policy's name in log lines. */
        String mode();

        /** The field of log lines that says how much history is kept. */
        Map.Entry<String, Object> retentionLogField();
    }

    private final LocalMember member;
    private final LongSupplier currentRevision;
    private final Clock clock;
    private final Log log;
    private final InternalProposer proposer;
    private final Policy policy;
    private final long intervalNanos;
    private volatile boolean isCompacting;

    private AutoCompaction(
            LocalMember member,
            LongSupplier currentRevision,
            Clock clock,
            Log log,
            Policy policy,
            long intervalNanos) {
        this.member = member;
        this.currentRevision = currentRevision;
        this.clock = clock;
        this.log = log;
        this.proposer = new InternalProposer(member);
        this.policy = policy;
        this.intervalNanos = intervalNanos;
    }

    /**
     * Keeps the history of a time period. It records the current revision ten times per period, or
     * ten times per hour if the period is longer than an hour.
     */
    public static AutoCompaction periodic(
            LocalMember member,
            LongSupplier currentRevision,
            Clock clock,
            Log log,
            long periodNanos) {
        return new AutoCompaction(
                member,
                currentRevision,
                clock,
                log,
                new Periodic(periodNanos, clock.monotonicNanos()),
                Math.max(1, Math.min(periodNanos, HOUR_NANOS) / SAMPLES_PER_PERIOD));
    }

    /** Keeps a number of revisions. Checks every five minutes. */
    public static AutoCompaction byRevision(
            LocalMember member,
            LongSupplier currentRevision,
            Clock clock,
            Log log,
            long revisions) {
        return new AutoCompaction(
                member,
                currentRevision,
                clock,
                log,
                new ByRevision(revisions),
                REVISION_INTERVAL_NANOS);
    }

    /** How often to call {@link #compactIfDue}. */
    public long intervalNanos() {
        return intervalNanos;
    }

    /** Compacts if necessary. */
    public void compactIfDue() {
        long revision = policy.dueRevision(currentRevision.getAsLong(), clock.monotonicNanos());
        if (revision <= 0
                || isCompacting
                || member.leaderId() != member.memberId()
                || member.isProvisional()) {
            return;
        }
        isCompacting = true;
        long startNanos = clock.monotonicNanos();
        Map.Entry<String, Object> retentionField = policy.retentionLogField();
        log.info(
                "starting auto " + policy.mode() + " compaction",
                "revision",
                revision,
                retentionField.getKey(),
                retentionField.getValue());
        proposer.propose(
                InternalRaftRequest.COMPACTION_FIELD_NUMBER,
                CompactionRequest.newBuilder().setRevision(revision).build(),
                refusal -> onCompactionResult(revision, startNanos, refusal));
    }

    private void onCompactionResult(
            long revision, long startNanos, @Nullable RefusedException refusal) {
        Map.Entry<String, Object> retentionField = policy.retentionLogField();
        if (refusal == null || refusal.error() == EtcdError.COMPACTED) {
            policy.compacted(revision, clock.monotonicNanos());
            log.info(
                    "completed auto " + policy.mode() + " compaction",
                    "revision",
                    revision,
                    retentionField.getKey(),
                    retentionField.getValue(),
                    "took",
                    GoDuration.format(clock.monotonicNanos() - startNanos));
        } else {
            log.warn(
                    "failed auto " + policy.mode() + " compaction",
                    "revision",
                    revision,
                    retentionField.getKey(),
                    retentionField.getValue(),
                    "retry-interval",
                    GoDuration.format(intervalNanos),
                    "error",
                    refusal.error().toString());
        }
        isCompacting = false;
    }

    private static final class Periodic implements Policy {
        private final long periodNanos;
        private final int samplesMax;

        /** The revision at each turn of the last period, oldest first. */
        private final ArrayDeque<Long> samples = new ArrayDeque<>();

        private volatile long lastCompactedRevision;
        private volatile long lastCompactedNanos;

        /** The first compaction comes after a whole period, the next ones after an hour at most. */
        private volatile long pauseNanos;

        Periodic(long periodNanos, long nowNanos) {
            this.periodNanos = periodNanos;
            this.pauseNanos = periodNanos;
            this.lastCompactedNanos = nowNanos;
            long interval = Math.max(1, Math.min(periodNanos, HOUR_NANOS) / SAMPLES_PER_PERIOD);
            // Keep one sample more than there are intervals in a period, so that the oldest sample
            // is a whole period old.
            this.samplesMax = (int) Math.min(Integer.MAX_VALUE - 1, periodNanos / interval) + 1;
        }

        @Override
        public long dueRevision(long currentRevision, long nowNanos) {
            Long oldest = samples.peekFirst();
            boolean isDue =
                    oldest != null
                            && nowNanos - lastCompactedNanos >= pauseNanos
                            && oldest != lastCompactedRevision;
            samples.addLast(currentRevision);
            if (samples.size() > samplesMax) {
                samples.removeFirst();
            }
            return isDue ? oldest : 0;
        }

        @Override
        public void compacted(long revision, long nowNanos) {
            lastCompactedRevision = revision;
            lastCompactedNanos = nowNanos;
            pauseNanos = Math.min(periodNanos, HOUR_NANOS);
        }

        @Override
        public String mode() {
            return "periodic";
        }

        @Override
        public Map.Entry<String, Object> retentionLogField() {
            return Map.entry("compact-period", GoDuration.format(periodNanos));
        }
    }

    private static final class ByRevision implements Policy {
        private final long keptRevisions;
        private volatile long lastCompactedRevision;

        ByRevision(long keptRevisions) {
            this.keptRevisions = keptRevisions;
        }

        @Override
        public long dueRevision(long currentRevision, long nowNanos) {
            long due = currentRevision - keptRevisions;
            return due == lastCompactedRevision ? 0 : due;
        }

        @Override
        public String mode() {
            return "revision";
        }

        @Override
        public Map.Entry<String, Object> retentionLogField() {
            return Map.entry("revision-compaction-retention", keptRevisions);
        }

        @Override
        public void compacted(long revision, long nowNanos) {
            lastCompactedRevision = revision;
        }
    }
}
