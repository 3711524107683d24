package dev.plinth.steward.autopilot;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.DatabaseSpace;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The autopilot's task that lifts (disarms) NOSPACE alarms once all working voters have room again.
 *
 * <p>If a working voter does not report its space, its alarm stays, because nobody knows how full
 * its database is. The alarm of any other member is lifted. A voter raises it again if it returns
 * without room, and the space of a learner or a removed member does not count. An alarm that names
 * no member always stays, because only a person raises such an alarm.
 */
final class AlarmLifting implements MaintenanceTask {
    /**
     * The pause between two attempts, in autopilot intervals. It is needed because a single large
     * write can raise the alarm again, although there is room for smaller writes.
     */
    private static final int PAUSE_INTERVALS = 10;

    private final AutopilotInterval interval;
    private final String quotaSetting;
    private long nextAttemptAt;

    /**
     * @param quotaSetting the name of the quota's setting, for messages to the operator
     */
    AlarmLifting(AutopilotInterval interval, String quotaSetting) {
        this.quotaSetting = quotaSetting;
        this.interval = interval;
    }

    @Override
    public Action action() {
        return Action.LIFT_NOSPACE;
    }

    /** Returns whether this task may have work: some member has a NOSPACE alarm. */
    @Override
    public boolean observe(LocalState here, long now) {
        return !here.membersWithAlarm(AlarmType.NOSPACE).isEmpty();
    }

    @Override
    public @Nullable Plan plan(LocalState here, Survey survey, long now) {
        if (here.membersWithAlarm(AlarmType.NOSPACE).isEmpty()) {
            return null;
        }
        String obstacle = obstacle(here, survey, now);
        if (obstacle != null) {
            return new Blocked(obstacle);
        }
        List<Long> liftableIds =
                here.membersWithAlarm(AlarmType.NOSPACE).stream()
                        .filter(id ->
                                id == here.selfId()
                                        || survey.autopilots()
                                                .anyMatch(status -> status.memberId() == id)
                                        || (id != 0 && isIgnored(id, survey)))
                        .toList();
        if (liftableIds.isEmpty()) {
            long id = here.membersWithAlarm(AlarmType.NOSPACE).getFirst();
            return new Blocked(
                    (id == 0
                                    ? "the alarm names no member"
                                    : "member " + here.name(id) + " does not say how full it is")
                            + "; if there is room, run plinth ctl alarm disarm");
        }
        return new Act(
                Action.LIFT_NOSPACE,
                "the databases have room again",
                new Step.LiftNoSpace(liftableIds));
    }

    private static boolean isIgnored(long id, Survey survey) {
        return !new Safety(survey).isWorkingVoter(id);
    }

    /** Returns why no alarm can be lifted now; null if nothing prevents it. */
    private @Nullable String obstacle(LocalState here, Survey survey, long now) {
        DatabaseSpace space = here.space();
        if (!space.hasRoom() && !here.isLearner()) {
            return String.format(
                    Locale.ROOT,
                    "the file takes %.0f %% of the quota, and must be below %d %%; delete keys and"
                            + " compact, or raise %s",
                    space.percentOfQuota(space.fileBytes()),
                    DatabaseSpace.ROOM_PERCENT,
                    quotaSetting);
        }
        if (!survey.hasQuorum()) {
            return Safety.NO_QUORUM;
        }
        return survey.autopilots()
                .filter(status -> !status.hasRoom() && !isIgnored(status.memberId(), survey))
                .findFirst()
                .map(full -> "member " + here.name(full.memberId()) + " has no room yet")
                .orElse(now < nextAttemptAt ? "the last attempt was only a moment ago" : null);
    }

    @Override
    public void onStepEnded(boolean hasSucceeded, LocalState here, long now) {
        nextAttemptAt = now + interval.toNanos(PAUSE_INTERVALS);
    }
}
