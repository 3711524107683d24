package dev.plinth.server.autopilot;

import dev.plinth.api.etcdserverpb.AlarmType;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Defragments this member's database: at once if the file is close to the quota, and otherwise when
 * much of it has been free for a long time. Space that a compaction frees and writes soon fill
 * again is left alone.
 */
final class Defragmenting implements Chore {
    private static final long NEVER = Long.MAX_VALUE;
    private static final long SPARSE_BYTES_MIN = 64 << 20;
    private static final int SPARSE_INTERVALS = 600;
    private static final int TIGHT_PERCENT = 80;
    private static final int TIGHT_GAIN_PERCENT = 10;
    private static final int PAUSE_INTERVALS = 5;
    private static final int PAUSE_INTERVALS_MAX = 120;

    private final Pace pace;
    private long sparseSince = NEVER;
    private long notBefore;
    private long usedAfterLast;
    private long pauseIntervals = PAUSE_INTERVALS;

    Defragmenting(Pace pace) {
        this.pace = pace;
    }

    @Override
    public boolean observe(Situation here, long now) {
        sparseSince = isSparse(here.space()) ? Math.min(sparseSince, now) : NEVER;
        if (here.space().usedBytes() < usedAfterLast / 2) {
            // Much was deleted, so earlier attempts say nothing about the next one.
            usedAfterLast = 0;
            pauseIntervals = PAUSE_INTERVALS;
            notBefore = now;
        }
        return isDue(here, now);
    }

    private boolean isDue(Situation here, long now) {
        return now >= notBefore
                && (isUrgent(here) || now - pace.times(SPARSE_INTERVALS) >= sparseSince);
    }

    private static boolean isSparse(Space space) {
        return space.reclaimableBytes() >= Math.max(SPARSE_BYTES_MIN, space.fileBytes() / 3);
    }

    private static boolean isUrgent(Situation here) {
        Space space = here.space();
        Space after =
                new Space(
                        space.fileBytes() - space.reclaimableBytes(),
                        space.usedBytes(),
                        space.quotaBytes());
        if (!here.alarmed(AlarmType.NOSPACE).isEmpty() && !space.hasRoom() && after.hasRoom()) {
            return true;
        }
        return space.percentOfQuota(space.fileBytes()) >= TIGHT_PERCENT
                && space.percentOfQuota(space.reclaimableBytes()) >= TIGHT_GAIN_PERCENT;
    }

    @Override
    public @Nullable Step plan(Situation here, ClusterSurvey survey, long now) {
        if (!isDue(here, now)) {
            return null;
        }
        Space space = here.space();
        boolean isUrgent = isUrgent(here);
        String reason =
                "%s of the file's %s are free"
                        .formatted(
                                Space.mebibytes(space.fileBytes() - space.usedBytes()),
                                Space.mebibytes(space.fileBytes()));
        if (isUrgent) {
            reason +=
                    String.format(
                            Locale.ROOT,
                            ", and it takes %.0f %% of the quota",
                            space.percentOfQuota(space.fileBytes()));
        }
        return new Step(
                Action.DEFRAGMENT,
                reason,
                controls ->
                        controls.defragment(isUrgent)
                                .thenApply(bytes -> "the file has " + Space.mebibytes(bytes)));
    }

    @Override
    public void ended(boolean hasSucceeded, Situation here, long now) {
        // A snapshot that is being saved keeps its pages, so an attempt may free nothing.
        boolean hasHelped = hasSucceeded && !isUrgent(here) && !isSparse(here.space());
        pauseIntervals =
                hasHelped ? PAUSE_INTERVALS : Math.min(2 * pauseIntervals, PAUSE_INTERVALS_MAX);
        notBefore = now + pace.times(pauseIntervals);
        sparseSince = NEVER;
        usedAfterLast = here.space().usedBytes();
    }
}
