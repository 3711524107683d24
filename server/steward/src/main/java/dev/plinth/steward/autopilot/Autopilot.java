package dev.plinth.steward.autopilot;

import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.AutopilotStatus;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The reconciler for {@code --autopilot}. It asks each {@link MaintenanceTask} for its plan, and
 * passes the most urgent step to the steward, but only while the cluster is healthy and the
 * autopilot is not paused.
 */
public final class Autopilot implements Reconciler {
    /** How long to wait after a survey that has led to nothing. */
    private static final int RETRY_INTERVALS = 2;

    /** How long all other voters must have been connected before the autopilot acts. */
    private static final int STEADY_INTERVALS = 5;

    /** The setting for the main store's quota, as it follows the word "raise" in messages. */
    private static final String MAIN_QUOTA = "--quota-backend-bytes";

    /** The setting for a keyspace's quota, as it follows the word "raise" in messages. */
    private static final String KEYSPACE_QUOTA = "the quota with plinth ctl keyspace update";

    private record Choice(MaintenanceTask task, MaintenanceTask.Act act) {}

    private final AutopilotInterval interval;
    private final long priority;
    private final AutopilotLog autopilotLog;
    private final DiskSpeed disk = new DiskSpeed();

    /** The tasks, with the most urgent one first. */
    private final List<MaintenanceTask> tasks = new ArrayList<>();

    /** The tasks that the next survey is for. */
    private final Set<MaintenanceTask> due = new HashSet<>();

    /** The task and the step that {@link #decide} has last chosen; null if it chose none. */
    private @Nullable Choice choice;

    private boolean isActing;
    private long observeAt;
    private long surveyAt;

    /**
     * @param priority this member's {@code --leader-priority}
     * @param wantsVote whether this member promotes itself if it is a learner
     */
    public Autopilot(
            AutopilotInterval interval,
            long priority,
            boolean wantsVote,
            Metrics metrics,
            Log log) {
        this.interval = interval;
        this.priority = priority;
        this.autopilotLog = new AutopilotLog(metrics, log, MAIN_QUOTA + " at all members");
        tasks.add(new Defragmenting(interval));
        tasks.add(new AlarmLifting(interval, MAIN_QUOTA));
        if (wantsVote) {
            tasks.add(new Promotion(interval));
        }
        tasks.add(new QuotaWarning(interval, autopilotLog::warnCloseToQuota));
        tasks.add(new LeaderPlacement(interval, priority, disk::typicalNanos));
    }

    private Autopilot(AutopilotInterval interval, Metrics metrics, Log log) {
        this.interval = interval;
        this.priority = 0;
        this.autopilotLog = new AutopilotLog(metrics, log, KEYSPACE_QUOTA);
        tasks.add(new Defragmenting(interval));
        tasks.add(new AlarmLifting(interval, KEYSPACE_QUOTA));
        tasks.add(new QuotaWarning(interval, autopilotLog::warnCloseToQuota));
    }

    /**
     * Creates the autopilot of a keyspace. It only looks after the database's space, since a
     * keyspace's members and leader follow the cluster.
     */
    public static Autopilot ofKeyspace(AutopilotInterval interval, Metrics metrics, Log log) {
        return new Autopilot(interval, metrics, log);
    }

    /** Counts a repair in the metrics. Call this if the member has started as the result of one. */
    public void repaired() {
        autopilotLog.repaired();
    }

    /** What this autopilot tells the others. Any thread. */
    public Report.Pilot report(LocalState here) {
        return new Report.Pilot(
                here.selfId(),
                here.appliedIndex(),
                here.space().hasRoom(),
                priority,
                disk.typicalNanos(),
                here.isPaused() ? AutopilotStatus.State.PAUSED : AutopilotStatus.State.ACTIVE,
                autopilotLog.notes());
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        if (now >= observeAt) {
            observeAt = now + interval.times(1);
            autopilotLog.setPaused(here.isPaused());
            disk.sample(here.syncs(), here.syncsNanos());
            for (MaintenanceTask task : tasks) {
                if (task.observe(here, now)) {
                    due.add(task);
                } else if (!task.keepsPlan(here)) {
                    due.remove(task);
                    autopilotLog.release(task.action());
                }
            }
        }
        return !due.isEmpty() && !isActing && now >= surveyAt;
    }

    @Override
    public Step decide(Survey survey, long now) {
        String trouble = new Safety(survey).trouble(interval.times(STEADY_INTERVALS));
        choice = null;
        for (MaintenanceTask task : tasks.stream().filter(due::contains).toList()) {
            // A task that cannot act is only logged. The first one that can act gets the step.
            switch (task.plan(survey.here(), survey, now)) {
                case null -> autopilotLog.release(task.action());
                case MaintenanceTask.Blocked(String reason) when reason.equals(trouble) ->
                        autopilotLog.waits(task.action(), reason);
                case MaintenanceTask.Blocked(String reason) ->
                        autopilotLog.holdsBack(task.action(), reason);
                case MaintenanceTask.Act _ when isPaused(survey) ->
                        autopilotLog.defers(
                                task.action(), "it is paused until plinth ctl autopilot resume");
                case MaintenanceTask.Act _ when trouble != null ->
                        autopilotLog.waits(task.action(), trouble);
                case MaintenanceTask.Act act -> {
                    choice = new Choice(task, act);
                    return act.step();
                }
            }
            due.remove(task);
        }
        return new Step.Wait("");
    }

    /**
     * Whether this member or any other voter reports a pause. A member that ran an earlier release
     * when the pause began has skipped its entry.
     */
    private static boolean isPaused(Survey survey) {
        return survey.here().isPaused()
                || survey.votingPilots()
                        .anyMatch(pilot -> pilot.state() == AutopilotStatus.State.PAUSED);
    }

    @Override
    public void waits(String reason, long now) {
        if (choice != null && !reason.isEmpty()) {
            autopilotLog.defers(choice.act().action(), reason);
        }
        surveyAt = now + interval.times(choice == null ? RETRY_INTERVALS : 1);
    }

    @Override
    public void began(LocalState here) {
        Choice taken = Objects.requireNonNull(choice);
        isActing = true;
        taken.task().began(here);
        autopilotLog.began(taken.act());
    }

    @Override
    public void ended(Step step, Outcome outcome, LocalState here, long now) {
        Choice taken = Objects.requireNonNull(choice);
        if (outcome.hasSucceeded()) {
            autopilotLog.completed(taken.act(), outcome.text(), outcome.nanos());
        } else {
            autopilotLog.failed(taken.act(), outcome.text());
        }
        taken.task().ended(outcome.hasSucceeded(), here, now);
        isActing = false;
        due.clear();
    }
}
