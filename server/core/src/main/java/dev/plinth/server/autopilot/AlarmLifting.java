package dev.plinth.server.autopilot;

import dev.plinth.api.etcdserverpb.AlarmType;
import java.util.List;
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
    public boolean observe(Situation here, long now) {
        return now >= notBefore
                && here.space().hasRoom()
                && !here.alarmed(AlarmType.NOSPACE).isEmpty();
    }

    @Override
    public @Nullable Step plan(Situation here, ClusterSurvey survey, long now) {
        if (!here.space().hasRoom()
                || !survey.reports().values().stream().allMatch(Report::hasRoom)) {
            return null;
        }
        List<Long> lifted =
                here.alarmed(AlarmType.NOSPACE).stream()
                        .filter(id ->
                                id == here.selfId()
                                        || survey.reports().containsKey(id)
                                        || (id != 0 && !here.isMember(id)))
                        .toList();
        if (lifted.isEmpty()) {
            return null;
        }
        String names = lifted.stream().map(here::name).collect(Collectors.joining(", "));
        return new Step(
                Action.LIFT_NOSPACE,
                "the databases have room again",
                controls ->
                        controls.liftNoSpace(lifted)
                                .thenApply(_ -> "lifted the alarm of " + names));
    }

    @Override
    public void ended(boolean hasSucceeded, Situation here, long now) {
        notBefore = now + pace.times(PAUSE_INTERVALS);
    }
}
