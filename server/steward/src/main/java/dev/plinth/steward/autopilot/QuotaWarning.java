package dev.plinth.steward.autopilot;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.DatabaseSpace;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Warns when the data itself comes close to the quota, which no defragmentation can change. The
 * warning comes at once. A list of the largest key prefixes follows it. Making that list reads the
 * whole database. It therefore runs as a step of the steward, so that only one member does it at a
 * time.
 */
final class QuotaWarning implements MaintenanceTask {
    private static final int FIRST_WARNING_PERCENT = 80;
    private static final int SECOND_WARNING_PERCENT = 90;
    private static final int REPEAT_INTERVALS = 3600;

    private final AutopilotInterval interval;
    private final Consumer<String> warn;
    private int warnedPercent;
    private long repeatAt;

    /** Whether the list of prefixes for the last warning has yet to be made. */
    private boolean isPrefixListDue;

    QuotaWarning(AutopilotInterval interval, Consumer<String> warn) {
        this.interval = interval;
        this.warn = warn;
    }

    @Override
    public Action action() {
        return Action.LIST_PREFIXES;
    }

    @Override
    public boolean observe(LocalState here, long now) {
        DatabaseSpace space = here.space();
        double percent = space.percentOfQuota(space.usedBytes());
        // Gaps between large values can fill a file whose content is well below the quota.
        boolean isFull = !space.hasRoom() && !here.membersWithAlarm(AlarmType.NOSPACE).isEmpty();
        if (percent < FIRST_WARNING_PERCENT && !isFull) {
            isPrefixListDue = false;
            return false;
        }
        int level =
                percent < SECOND_WARNING_PERCENT && !isFull
                        ? FIRST_WARNING_PERCENT
                        : SECOND_WARNING_PERCENT;
        if (level > warnedPercent || now >= repeatAt) {
            warnedPercent = level;
            repeatAt = now + interval.toNanos(REPEAT_INTERVALS);
            isPrefixListDue = true;
            warn.accept(reason(space));
        }
        return isPrefixListDue;
    }

    private static String reason(DatabaseSpace space) {
        return String.format(
                Locale.ROOT,
                "keys and history take %s, %.0f %% of the quota of %s",
                DatabaseSpace.mebibytes(space.usedBytes()),
                space.percentOfQuota(space.usedBytes()),
                DatabaseSpace.mebibytes(space.quotaBytes()));
    }

    @Override
    public @Nullable Plan plan(LocalState here, Survey survey, long now) {
        return isPrefixListDue
                ? new Act(Action.LIST_PREFIXES, reason(here.space()), new Step.ListPrefixes())
                : null;
    }

    @Override
    public void onStepEnded(boolean hasSucceeded, LocalState here, long now) {
        isPrefixListDue = false;
    }
}
