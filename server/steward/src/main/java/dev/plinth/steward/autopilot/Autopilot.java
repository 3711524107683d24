package dev.plinth.steward.autopilot;

import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.steward.rules.Duty;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.AutopilotStatus;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Situation;
import dev.plinth.steward.survey.Survey;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Offers the steps of a member's chores, but only in a healthy cluster that is not paused. */
public final class Autopilot implements Duty {
    /** How long to wait after a survey that has led to nothing. */
    private static final int RETRY_INTERVALS = 2;

    private static final int STEADY_INTERVALS = 5;
    private static final String MAIN_QUOTA = "--quota-backend-bytes";
    private static final String KEYSPACE_QUOTA = "the quota with plinth ctl keyspace update";

    private record Choice(Chore chore, Chore.Act act) {}

    private final Pace pace;
    private final long priority;
    private final Logbook logbook;
    private final DiskSpeed disk = new DiskSpeed();

    /** The most urgent comes first. */
    private final List<Chore> chores = new ArrayList<>();

    /** Those that the next survey is for. */
    private final Set<Chore> due = new HashSet<>();

    private @Nullable Choice choice;
    private boolean isActing;
    private long observeAt;
    private long surveyAt;

    /**
     * @param priority this member's claim to the leadership
     * @param wantsVote whether this member promotes itself if it is a learner
     */
    public Autopilot(Pace pace, long priority, boolean wantsVote, Metrics metrics, Log log) {
        this.pace = pace;
        this.priority = priority;
        this.logbook = new Logbook(metrics, log, MAIN_QUOTA + " at all members");
        chores.add(new Defragmenting(pace));
        chores.add(new AlarmLifting(pace, MAIN_QUOTA));
        if (wantsVote) {
            chores.add(new Promotion(pace));
        }
        chores.add(new QuotaWarning(pace, logbook::closeToQuota));
        chores.add(new Leadership(pace, priority, disk::typicalNanos));
    }

    private Autopilot(Pace pace, Metrics metrics, Log log) {
        this.pace = pace;
        this.priority = 0;
        this.logbook = new Logbook(metrics, log, KEYSPACE_QUOTA);
        chores.add(new Defragmenting(pace));
        chores.add(new AlarmLifting(pace, KEYSPACE_QUOTA));
        chores.add(new QuotaWarning(pace, logbook::closeToQuota));
    }

    /** Only looks after the space, since a keyspace's members and leader follow the cluster. */
    public static Autopilot ofKeyspace(Pace pace, Metrics metrics, Log log) {
        return new Autopilot(pace, metrics, log);
    }

    /** Counts the repair from which this member has started. */
    public void repaired() {
        logbook.repaired();
    }

    /** What this autopilot tells the others. Any thread. */
    public Report.Pilot report(Situation here) {
        return new Report.Pilot(
                here.selfId(),
                here.appliedIndex(),
                here.space().hasRoom(),
                priority,
                disk.typicalNanos(),
                here.isPaused() ? AutopilotStatus.State.PAUSED : AutopilotStatus.State.ACTIVE,
                logbook.notes());
    }

    @Override
    public boolean isDue(Situation here, long now) {
        if (now >= observeAt) {
            observeAt = now + pace.times(1);
            logbook.setPaused(here.isPaused());
            disk.sample(here.syncs(), here.syncsNanos());
            for (Chore chore : chores) {
                if (chore.observe(here, now)) {
                    due.add(chore);
                } else if (!chore.keepsPlan(here)) {
                    due.remove(chore);
                    logbook.release(chore.action());
                }
            }
        }
        return !due.isEmpty() && !isActing && now >= surveyAt;
    }

    @Override
    public Step decide(Survey survey, long now) {
        String trouble = new Safety(survey).trouble(pace.times(STEADY_INTERVALS));
        choice = null;
        for (Chore chore : chores.stream().filter(due::contains).toList()) {
            switch (chore.plan(survey.here(), survey, now)) {
                case null -> logbook.release(chore.action());
                case Chore.Hold(String reason) when reason.equals(trouble) ->
                        logbook.waits(chore.action(), reason);
                case Chore.Hold(String reason) -> logbook.holdsBack(chore.action(), reason);
                case Chore.Act _ when isPaused(survey) ->
                        logbook.defers(
                                chore.action(), "it is paused until plinth ctl autopilot resume");
                case Chore.Act _ when trouble != null -> logbook.waits(chore.action(), trouble);
                case Chore.Act act -> {
                    choice = new Choice(chore, act);
                    return act.step();
                }
            }
            due.remove(chore);
        }
        return new Step.Wait("");
    }

    /**
     * A member that ran an earlier release during the pause has skipped the entry, so the word of
     * any other voter counts too.
     */
    private static boolean isPaused(Survey survey) {
        return survey.here().isPaused()
                || survey.votingPilots()
                        .anyMatch(pilot -> pilot.state() == AutopilotStatus.State.PAUSED);
    }

    @Override
    public void waits(String reason, long now) {
        if (choice != null && !reason.isEmpty()) {
            logbook.defers(choice.act().action(), reason);
        }
        surveyAt = now + pace.times(choice == null ? RETRY_INTERVALS : 1);
    }

    @Override
    public void began(Situation here) {
        Choice taken = Objects.requireNonNull(choice);
        isActing = true;
        taken.chore().began(here);
        logbook.began(taken.act());
    }

    @Override
    public void ended(Step step, Outcome outcome, Situation here, long now) {
        Choice taken = Objects.requireNonNull(choice);
        if (outcome.hasSucceeded()) {
            logbook.completed(taken.act(), outcome.text(), outcome.nanos());
        } else {
            logbook.failed(taken.act(), outcome.text());
        }
        taken.chore().ended(outcome.hasSucceeded(), here, now);
        isActing = false;
        due.clear();
    }
}
