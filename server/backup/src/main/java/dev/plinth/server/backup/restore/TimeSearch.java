package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Moment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the place in a history at which the clock passed the time of a {@link RestoreGoal}. If the
 * clock was set back, the moments pass that time more than once. A step counts as a <em>jump</em>
 * if it is as large as the correction next to it. The clock has not shown the times that it jumped
 * over, so only the other steps count. Give it the moments in the order of the log. One thread.
 */
final class TimeSearch {
    /**
     * A step from a moment at or before the goal to one after it.
     *
     * @param before null if the moments begin after the goal
     */
    record Crossing(@Nullable Moment before, Moment after) {
        private boolean isJump(long setBackMillis) {
            return before == null
                    || after.millis() - before.millis() >= setBackMillis - RestoreGoal.SKEW_MILLIS;
        }
    }

    /** A step from a moment after the goal to one at or before it. */
    private record SetBack(Moment from, Moment to) {
        long millis() {
            return from.millis() - to.millis();
        }
    }

    private final RestoreGoal goal;

    // Each set-back follows the crossing with the same position.
    private final List<Crossing> crossings = new ArrayList<>();
    private final List<SetBack> setBacks = new ArrayList<>();
    private @Nullable Moment last;

    TimeSearch(RestoreGoal goal) {
        this.goal = goal;
    }

    /** Whether the next delta's name may hide a step that matters, so that it must be read. */
    boolean needsEntries(Moment after, Moment end) {
        return goal.includes(after) != goal.includes(end)
                || (!goal.includes(after)
                        && end.millis() < after.millis() - RestoreGoal.SKEW_MILLIS);
    }

    /** Takes the next moment. It ignores one that is not later in the log than the last. */
    void add(Moment moment) {
        Moment previous = last;
        if (previous != null && moment.index() <= previous.index()) {
            return;
        }
        last = moment;
        if (crossings.size() == setBacks.size()) {
            if (!goal.includes(moment)) {
                crossings.add(new Crossing(previous, moment));
            }
        } else if (previous != null && goal.includes(moment) && exceedsSkew(previous, moment)) {
            setBacks.add(new SetBack(previous, moment));
        }
    }

    /** The clocks of two leaders may differ a little around the goal. */
    private boolean exceedsSkew(Moment previous, Moment moment) {
        return moment.millis() < goal.millis() - RestoreGoal.SKEW_MILLIS
                || previous.millis() > goal.millis() + RestoreGoal.SKEW_MILLIS;
    }

    /**
     * Returns the step at which the clock showed the goal's time. If the moments end before that,
     * the step leads from the last moment to the highest index.
     *
     * @throws IOException if the clock may have shown the time more than once
     */
    Crossing result() throws IOException {
        List<Crossing> all = new ArrayList<>(crossings);
        if (crossings.size() == setBacks.size()) {
            all.add(new Crossing(last, new Moment(Long.MAX_VALUE, 0, 0, goal.millis())));
        }
        List<Crossing> shown = new ArrayList<>();
        for (int i = 0; i < all.size(); i++) {
            Crossing step = all.get(i);
            boolean isJump =
                    i < crossings.size()
                            && ((i > 0 && step.isJump(setBacks.get(i - 1).millis()))
                                    || (i < setBacks.size()
                                            && step.isJump(setBacks.get(i).millis())));
            if (!isJump) {
                shown.add(step);
            }
        }
        if (shown.size() != 1) {
            SetBack first = setBacks.getFirst();
            throw new IOException(
                    "%s is ambiguous, because the clock went back: %s was followed by %s. Use --to-revision"
                            .formatted(goal, first.from(), first.to()));
        }
        return shown.getFirst();
    }

    /** Says that the clock has jumped over the goal; null if it has passed the goal only once. */
    @Nullable String describeJump() {
        return setBacks.isEmpty()
                ? null
                : "the clock was wrong for a while, and jumped over %s: %s was followed by %s. This takes the moment at which it showed that time"
                        .formatted(goal, setBacks.getFirst().from(), setBacks.getFirst().to());
    }
}
