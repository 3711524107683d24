package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.CopyDraft;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Deletes the backup's objects that {@link Expiry} finds expired, after each full copy and once an
 * hour, or more often while the target takes no objects. It takes small steps, so that its thread
 * can check the backup in between. One thread uses it, for one {@link WriterSession}.
 */
final class Retention {
    /**
     * The time between two runs, in intervals of the backup's heartbeat, which last a minute each.
     */
    private static final int PERIOD_HEARTBEATS = 60;

    private static final int DELETIONS_PER_STEP = 100;

    private final WriterSession session;
    private final Archive archive;
    private final BackupContext context;
    private Deque<Expiry.Names> plan = new ArrayDeque<>();
    private boolean isDue = true;
    private long lastPlanNanos;
    private final boolean isExpiryOnly;
    private final long createdNanos;

    /**
     * @param isExpiryOnly whether the session is a {@link BackupProgress#expiryOnlySession}
     */
    Retention(WriterSession session, Archive archive, BackupContext context, boolean isExpiryOnly) {
        this.isExpiryOnly = isExpiryOnly;
        this.createdNanos = context.clock().monotonicNanos();
        this.session = session;
        this.archive = archive;
        this.context = context;
    }

    /** The time between two runs. */
    static long periodNanos(BackupSchedule.Pace pace) {
        return PERIOD_HEARTBEATS * pace.heartbeatNanos();
    }

    /** Makes another run follow the current one. */
    void runSoon() {
        isDue = true;
    }

    /**
     * The time until a run that has only to wait; {@link BackupProgress#NEVER} if there is none.
     */
    long nanosUntilRun() {
        long nanos = nanosUntilSettled();
        return nanos > 0 ? nanos : BackupProgress.NEVER;
    }

    /**
     * The time until the earlier segments may expire. The cluster may be a clone of one that still
     * writes to them, and that one needs a moment to show it.
     */
    private long nanosUntilSettled() {
        long settleNanos = context.pace().settleNanos();
        long labelAgeNanos =
                TimeUnit.MILLISECONDS.toNanos(
                        context.clock().wallMillis() - session.label.own().millis());
        boolean isSettled =
                !isExpiryOnly && (session.label.seen().isEmpty() || labelAgeNanos >= settleNanos);
        return isSettled ? 0 : context.nanosLeft(settleNanos, createdNanos);
    }

    /**
     * Does one step, if one is due. Returns whether it did.
     *
     * @param copyInProgress the full copy in progress, whose objects must stay; null if there is
     *     none
     * @param isShortOfRoom whether uploads or copies fail, which may be for lack of space
     * @param steadyNanos for how long this member has seen the wall clock run without a jump
     */
    boolean doWork(@Nullable CopyDraft copyInProgress, boolean isShortOfRoom, long steadyNanos)
            throws IOException {
        if (session.isOwnerInDoubt
                || (session.isMainIdOutdated(context) && !session.label.mainId().isEmpty())) {
            return false;
        }
        if (plan.isEmpty()) {
            long period =
                    isShortOfRoom ? context.pace().settleNanos() : periodNanos(context.pace());
            if ((session.lastCheck == null && !isExpiryOnly)
                    || nanosUntilSettled() > 0
                    || !(isDue || context.hasPassed(period, lastPlanNanos))) {
                return false;
            }
            // A full target takes no copies that could confirm the clock, and must still expire.
            // But a clock that was wrong at the start gets as long to be corrected as after a jump.
            long trustedNanos =
                    isShortOfRoom && steadyNanos >= periodNanos(context.pace())
                            ? Long.MAX_VALUE
                            : Math.min(
                                    steadyNanos, context.clock().monotonicNanos() - createdNanos);
            Expiry expiry =
                    new Expiry(
                            session, archive, context, TimeUnit.NANOSECONDS.toMillis(trustedNanos));
            plan = new ArrayDeque<>(expiry.plan(copyInProgress));
            lastPlanNanos = context.clock().monotonicNanos();
            isDue = false;
        }
        try {
            deleteSome();
            return true;
        } catch (IOException | RuntimeException e) {
            // Drop the rest of the plan, because the object that could not be deleted may depend on
            // objects that come later in the plan.
            plan.clear();
            isDue = true;
            throw e;
        }
    }

    private void deleteSome() throws IOException {
        List<String> names = new ArrayList<>();
        while (!plan.isEmpty() && names.size() < DELETIONS_PER_STEP) {
            String name = plan.element().next();
            if (name == null) {
                plan.remove();
            } else {
                names.add(name);
            }
        }
        if (!names.isEmpty()) {
            // Check that this is still the same target. A plan is wrong if the target's volume was
            // mounted or unmounted while it was made.
            session.requireSegmentStillExists(archive);
        }
        for (String name : names) {
            archive.delete(name);
        }
    }
}
