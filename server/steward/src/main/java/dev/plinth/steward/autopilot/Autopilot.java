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
 * autopilot is not paused. The tasks that end the alarm NOSPACE need only a quorum. A task is
 * <em>held</em> if it has work but may not act; the {@link AutopilotLog} records why.
 */
public final class Autopilot implements Reconciler {
    /** How many of the autopilot's intervals to wait after a survey that has led to no step. */
    private static final int RETRY_INTERVALS = 2;

    /**
     * For how many intervals all other voters must have been connected before the autopilot acts.
     */
    private static final int STEADY_INTERVALS = 5;

    /** The setting for the main store's quota, as it follows the word "raise" in messages. */
    private static final String MAIN_QUOTA_HINT = "--quota-backend-bytes";

    /** The setting for a keyspace's quota, as it follows the word "raise" in messages. */
    private static final String KEYSPACE_QUOTA_HINT = "the quota with plinth ctl keyspace update";

    private record Choice(MaintenanceTask task, MaintenanceTask.Act act) {}

    private final AutopilotInterval interval;
    private final long leaderPriority;
    private final AutopilotLog autopilotLog;
    private final DiskSpeed diskSpeed = new DiskSpeed();

    /** The tasks, with the most urgent one first. */
    private final List<MaintenanceTask> tasks = new ArrayList<>();

    /** The tasks that the next survey is for. */
    private final Set<MaintenanceTask> dueTasks = new HashSet<>();

    /** The task and the step that {@link #decide} has last chosen; null if it chose none. */
    private @Nullable Choice choice;

    private boolean isActing;
    private long nextObserveAt;
    private long nextSurveyAt;

    /**
     * @param leaderPriority this member's {@code --leader-priority}
     * @param wantsVote whether this member promotes itself if it is a learner
     */
    public Autopilot(
            AutopilotInterval interval,
            long leaderPriority,
            boolean wantsVote,
            Metrics metrics,
            Log log) {
        this.interval = interval;
        this.leaderPriority = leaderPriority;
        this.autopilotLog = new AutopilotLog(metrics, log, MAIN_QUOTA_HINT + " at all members");
        tasks.add(new Defragmenting(interval));
        tasks.add(new AlarmLifting(interval, MAIN_QUOTA_HINT));
        if (wantsVote) {
            tasks.add(new Promotion(interval));
        }
        tasks.add(new QuotaWarning(interval, autopilotLog::warnCloseToQuota));
        tasks.add(new LeaderPlacement(interval, leaderPriority, diskSpeed::typicalNanos));
    }

    private Autopilot(AutopilotInterval interval, Metrics metrics, Log log) {
        this.interval = interval;
        this.leaderPriority = 0;
        this.autopilotLog = new AutopilotLog(metrics, log, KEYSPACE_QUOTA_HINT);
        tasks.add(new Defragmenting(interval));
        tasks.add(new AlarmLifting(interval, KEYSPACE_QUOTA_HINT));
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
    public void countRepair() {
        autopilotLog.countRepair();
    }

    /** What this autopilot tells the others. Any thread. */
    public Report.AutopilotInfo report(LocalState here) {
        return new Report.AutopilotInfo(
                here.selfId(),
                Math.min(here.appliedIndex(), here.storedIndexes().getOrDefault(here.selfId(), 0L)),
                here.space().hasRoom(),
                leaderPriority,
                diskSpeed.typicalNanos(),
                here.isAutopilotPaused()
                        ? AutopilotStatus.State.PAUSED
                        : AutopilotStatus.State.ACTIVE,
                autopilotLog.notes());
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        if (now >= nextObserveAt) {
            nextObserveAt = now + interval.toNanos(1);
            autopilotLog.setPaused(here.isAutopilotPaused());
            diskSpeed.sample(here.syncs(), here.syncsNanos());
            for (MaintenanceTask task : tasks) {
                if (task.observe(here, now)) {
                    dueTasks.add(task);
                } else if (!task.keepsPlan(here)) {
                    dueTasks.remove(task);
                    autopilotLog.clearHold(task.action());
                }
            }
        }
        return !dueTasks.isEmpty() && !isActing && now >= nextSurveyAt;
    }

    @Override
    public Step decide(Survey survey, long now) {
        Safety safety = new Safety(survey);
        String healthProblem = safety.healthProblem(interval.toNanos(STEADY_INTERVALS));
        choice = null;
        for (MaintenanceTask task : tasks.stream().filter(dueTasks::contains).toList()) {
            // A task that cannot act is only logged. The first one that can act gets the step.
            switch (task.plan(survey.here(), survey, now)) {
                case null -> autopilotLog.clearHold(task.action());
                case MaintenanceTask.Blocked(String reason) when reason.equals(healthProblem) ->
                        autopilotLog.heldByUnhealthyCluster(task.action(), reason);
                case MaintenanceTask.Blocked(String reason) ->
                        autopilotLog.heldByOwnRule(task.action(), reason);
                case MaintenanceTask.Act _ when isPaused(survey) ->
                        autopilotLog.heldRoutinely(
                                task.action(), "it is paused until plinth ctl autopilot resume");
                case MaintenanceTask.Act act
                        when healthProblem != null && !endsNoSpace(act.step(), safety) ->
                        autopilotLog.heldByUnhealthyCluster(task.action(), healthProblem);
                case MaintenanceTask.Act act -> {
                    choice = new Choice(task, act);
                    return act.step();
                }
            }
            dueTasks.remove(task);
        }
        return Step.NOTHING_TO_DO;
    }

    private static boolean endsNoSpace(Step step, Safety safety) {
        return !(step instanceof Step.Change) && safety.lacksOnlySpace();
    }

    /**
     * Whether this member or any other voter reports a pause. This member alone may not know: if it
     * ran an earlier release when the pause began, it has skipped the pause's log entry.
     */
    private static boolean isPaused(Survey survey) {
        return survey.here().isAutopilotPaused()
                || survey.voterAutopilots()
                        .anyMatch(status -> status.state() == AutopilotStatus.State.PAUSED);
    }

    @Override
    public void onWait(String reason, long now) {
        if (choice != null && !reason.isEmpty()) {
            autopilotLog.heldRoutinely(choice.act().action(), reason);
        }
        nextSurveyAt = now + interval.toNanos(choice == null ? RETRY_INTERVALS : 1);
    }

    @Override
    public void onStepBegan(LocalState here) {
        Choice taken = Objects.requireNonNull(choice);
        isActing = true;
        taken.task().onStepBegan(here);
        autopilotLog.began(taken.act());
    }

    @Override
    public void onStepEnded(Step step, Outcome outcome, LocalState here, long now) {
        Choice taken = Objects.requireNonNull(choice);
        if (outcome.hasSucceeded()) {
            autopilotLog.completed(taken.act(), outcome.text(), outcome.durationNanos());
        } else {
            autopilotLog.failed(taken.act(), outcome.text());
        }
        taken.task().onStepEnded(outcome.hasSucceeded(), here, now);
        isActing = false;
        dueTasks.clear();
    }
}
