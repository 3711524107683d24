package dev.plinth.steward.autopilot;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.DatabaseSpace;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import dev.plinth.text.GoDuration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Defragments this member's database: at once if the file is close to the quota, and otherwise when
 * much of it has been free for a long time. Space that is only free between a compaction and the
 * next writes does not trigger a defragmentation.
 *
 * <p>Pages that a compaction has left half empty count as used, so only a defragmentation shows how
 * much merging them frees. After a compaction, a file that is close to the quota is therefore
 * defragmented without a known gain, as a <em>trial</em>.
 *
 * <p>A file is <em>sparse</em> if a defragmentation would free at least a third of it and 64 MiB.
 * It is <em>tight</em> if it takes most of the quota, and <em>full</em> if it has no room while a
 * NOSPACE alarm is active. Names that end in "intervals" count multiples of the {@link
 * AutopilotInterval}.
 */
final class Defragmenting implements MaintenanceTask {
    private static final long NEVER = Long.MAX_VALUE;
    private static final long SPARSE_BYTES_MIN = 64 << 20;

    /** How long a file must have been sparse before it is defragmented. */
    private static final int SPARSE_INTERVALS = 600;

    private static final int TIGHT_PERCENT = 80;

    /** A tight file is defragmented at once if that frees this share of the quota. */
    private static final int TIGHT_GAIN_PERCENT = 10;

    private static final int PAUSE_INTERVALS = 5;
    private static final int PAUSE_INTERVALS_MAX = 120;
    private static final int TRIAL_INTERVALS = 3600;

    private final AutopilotInterval interval;
    private long sparseSince = NEVER;
    private long nextAttemptAt;
    private long usedBytesAfterLastAttempt;
    private long pauseIntervals = PAUSE_INTERVALS;

    /** The revision of the last compaction that had finished when the last attempt began. */
    private long compactRevisionAtLastAttempt;

    /** The earliest time for a trial on a full file after a new compaction. */
    private long nextFullFileTrialAt;

    /** The earliest time for any other trial. */
    private long nextRoutineTrialAt;

    Defragmenting(AutopilotInterval interval) {
        this.interval = interval;
    }

    @Override
    public Action action() {
        return Action.DEFRAGMENT;
    }

    @Override
    public boolean observe(LocalState here, long now) {
        sparseSince = isSparse(here.space()) ? Math.min(sparseSince, now) : NEVER;
        if (here.space().usedBytes() < usedBytesAfterLastAttempt / 2) {
            // Much was deleted, so earlier attempts say nothing about the next one.
            usedBytesAfterLastAttempt = 0;
            pauseIntervals = PAUSE_INTERVALS;
            nextAttemptAt = now;
        }
        return isUrgent(here) || isDue(here, now) || isWorthATrial(here, now);
    }

    private boolean isWorthATrial(LocalState here, long now) {
        DatabaseSpace space = here.space();
        boolean hasNewCompaction = here.compactedRevision() > compactRevisionAtLastAttempt;
        if (!space.hasRoom() && !here.membersWithAlarm(AlarmType.NOSPACE).isEmpty()) {
            return hasNewCompaction
                    ? now >= nextFullFileTrialAt
                    : here.compactedRevision() > 0 && now >= nextRoutineTrialAt;
        }
        return hasNewCompaction
                && now >= nextRoutineTrialAt
                && space.percentOfQuota(space.fileBytes()) >= TIGHT_PERCENT;
    }

    private boolean isDue(LocalState here, long now) {
        return now >= nextAttemptAt
                && (isUrgent(here) || now - interval.toNanos(SPARSE_INTERVALS) >= sparseSince);
    }

    private static boolean isSparse(DatabaseSpace space) {
        return space.reclaimableBytes() >= Math.max(SPARSE_BYTES_MIN, space.fileBytes() / 3);
    }

    /** Whether a defragmentation would give a full file room, or free enough of a tight one. */
    private static boolean isUrgent(LocalState here) {
        DatabaseSpace space = here.space();
        DatabaseSpace afterDefrag =
                new DatabaseSpace(
                        space.fileBytes() - space.reclaimableBytes(),
                        space.usedBytes(),
                        space.quotaBytes());
        if (!here.membersWithAlarm(AlarmType.NOSPACE).isEmpty()
                && !space.hasRoom()
                && afterDefrag.hasRoom()) {
            return true;
        }
        return space.percentOfQuota(space.fileBytes()) >= TIGHT_PERCENT
                && space.percentOfQuota(space.reclaimableBytes()) >= TIGHT_GAIN_PERCENT;
    }

    @Override
    public @Nullable Plan plan(LocalState here, Survey survey, long now) {
        boolean isTrial = !isDue(here, now);
        if (isTrial && !isWorthATrial(here, now)) {
            return isUrgent(here)
                    ? new Blocked(
                            "the last attempt failed or freed too little, perhaps because a"
                                    + " snapshot was being saved; it tries again "
                                    + GoDuration.format(interval.toNanos(pauseIntervals))
                                    + " after that one")
                    : null;
        }
        DatabaseSpace space = here.space();
        boolean isUrgent = isTrial || isUrgent(here);
        String reason =
                "%s of the file's %s are free"
                        .formatted(
                                DatabaseSpace.mebibytes(space.fileBytes() - space.usedBytes()),
                                DatabaseSpace.mebibytes(space.fileBytes()));
        if (isUrgent) {
            reason +=
                    String.format(
                            Locale.ROOT,
                            ", and it takes %.0f %% of the quota",
                            space.percentOfQuota(space.fileBytes()));
        }
        return new Act(
                Action.DEFRAGMENT,
                isTrial ? reason + "; a compaction may have left pages half empty" : reason,
                new Step.Defragment(isUrgent));
    }

    @Override
    public void onStepBegan(LocalState here) {
        compactRevisionAtLastAttempt = here.compactedRevision();
    }

    @Override
    public void onStepEnded(boolean hasSucceeded, LocalState here, long now) {
        // A snapshot that is being saved keeps its pages, so an attempt may free nothing.
        boolean hasHelped = hasSucceeded && !isUrgent(here) && !isSparse(here.space());
        pauseIntervals =
                hasHelped ? PAUSE_INTERVALS : Math.min(2 * pauseIntervals, PAUSE_INTERVALS_MAX);
        nextAttemptAt = now + interval.toNanos(pauseIntervals);
        nextFullFileTrialAt =
                hasSucceeded ? now + interval.toNanos(PAUSE_INTERVALS) : nextAttemptAt;
        nextRoutineTrialAt = now + interval.toNanos(TRIAL_INTERVALS);
        // After a failure, the same compaction justifies another trial.
        compactRevisionAtLastAttempt = hasSucceeded ? compactRevisionAtLastAttempt : 0;
        sparseSince = NEVER;
        usedBytesAfterLastAttempt = here.space().usedBytes();
    }
}
