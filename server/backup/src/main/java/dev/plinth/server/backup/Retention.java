package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.CopyDraft;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Deletes the backup's objects that {@link Expiry} finds expired, after each full copy and once an
 * hour. It takes small steps, so that its thread can check the backup in between. One thread uses
 * it, for one {@link WriterSession}.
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

    Retention(WriterSession session, Archive archive, BackupContext context) {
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
     * Does one step, if one is due. Returns whether it did.
     *
     * @param copyInProgress the full copy in progress, whose objects must stay; null if there is
     *     none
     */
    boolean doWork(@Nullable CopyDraft copyInProgress) throws IOException {
        WriterSession.CheckResult lastCheck = session.lastCheck;
        if (plan.isEmpty()) {
            if (lastCheck == null
                    || !(isDue || context.hasPassed(periodNanos(context.pace()), lastPlanNanos))) {
                return false;
            }
            plan =
                    new ArrayDeque<>(
                            new Expiry(session, archive, context)
                                    .plan(lastCheck.copy(), copyInProgress));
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
