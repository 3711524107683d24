package dev.plinth.server.autopilot;

import dev.plinth.api.etcdserverpb.AlarmType;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Lifts NOSPACE when all members that report have room again. The alarm of a member without a
 * report stays, because nobody knows how full it is. So does an alarm that names no member: only a
 * person raises such a one.
 */
final class AlarmLifting implements Chore {
    /** A single large write can raise the alarm again although there is room for others. */
    private static final int PAUSE_INTERVALS = 10;

    private final Pace pace;
    private long notBefore;

    AlarmLifting(Pace pace) {
        this.pace = pace;
    }

    @Override
    public Action action() {
        return Action.LIFT_NOSPACE;
    }

    @Override
    public boolean observe(Situation here, long now) {
        return !here.alarmed(AlarmType.NOSPACE).isEmpty();
    }

    @Override
    public @Nullable Plan plan(Situation here, ClusterSurvey survey, long now) {
        if (here.alarmed(AlarmType.NOSPACE).isEmpty()) {
            return null;
        }
        String obstacle = obstacle(here, survey, now);
        if (obstacle != null) {
            return new Hold(obstacle);
        }
        List<Long> lifted =
                here.alarmed(AlarmType.NOSPACE).stream()
                        .filter(id ->
                                id == here.selfId()
                                        || survey.reports().containsKey(id)
                                        || (id != 0 && !here.isMember(id)))
                        .toList();
        if (lifted.isEmpty()) {
            long id = here.alarmed(AlarmType.NOSPACE).getFirst();
            return new Hold(
                    (id == 0
                                    ? "the alarm names no member"
                                    : "member " + here.name(id) + " does not say how full it is")
                            + "; if there is room, run plinth ctl alarm disarm");
        }
        String names = lifted.stream().map(here::name).collect(Collectors.joining(", "));
        return new Step(
                Action.LIFT_NOSPACE,
                "the databases have room again",
                controls ->
                        controls.liftNoSpace(lifted)
                                .thenApply(_ -> "lifted the alarm of " + names));
    }

    private @Nullable String obstacle(Situation here, ClusterSurvey survey, long now) {
        Space space = here.space();
        if (!space.hasRoom()) {
            return String.format(
                    Locale.ROOT,
                    "the file takes %.0f %% of the quota, and must be below %d %%; delete keys and"
                            + " compact, or raise --quota-backend-bytes",
                    space.percentOfQuota(space.fileBytes()),
                    Space.ROOM_PERCENT);
        }
        if (!survey.hasQuorum()) {
            return ClusterSurvey.NO_QUORUM;
        }
        return survey.first(report -> !report.hasRoom())
                .map(full -> "member " + here.name(full.memberId()) + " has no room yet")
                .orElse(now < notBefore ? "the last attempt was only a moment ago" : null);
    }

    @Override
    public void ended(boolean hasSucceeded, Situation here, long now) {
        notBefore = now + pace.times(PAUSE_INTERVALS);
    }
}
