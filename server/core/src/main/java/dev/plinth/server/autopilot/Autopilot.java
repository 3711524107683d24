package dev.plinth.server.autopilot;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/**
 * Lets a member's chores act, one member at a time and only in a healthy cluster.
 *
 * <p>No member commands another, and only a pause is stored. A member with a due chore surveys the
 * others. If all are healthy and idle, it reports itself as busy and surveys them <em>again</em>.
 * It acts only if they are still idle. Of two members that do this together, the one that became
 * busy later sees the other in its second survey, so they never both act. That needs no clocks and
 * no leader. If both see each other, they wait for different times.
 *
 * <p>One thread calls {@link #turn}, which never blocks.
 */
final class Autopilot {
    /** How long to wait after a survey that has led to nothing. */
    private static final int RETRY_INTERVALS = 2;

    private sealed interface Phase {
        record Idle() implements Phase {}

        record Surveying(List<Chore> due, CompletableFuture<ClusterSurvey> survey)
                implements Phase {}

        record Acting(Chore chore, Chore.Step step, long since, CompletableFuture<String> result)
                implements Phase {}
    }

    private final Controls controls;
    private final Pace pace;
    private final Logbook logbook;
    private final LongSupplier nanoClock;
    private final long startNanos;
    private final DiskSpeed disk = new DiskSpeed();

    /** The most urgent comes first. */
    private final List<Chore> chores = new ArrayList<>();

    private Phase phase = new Phase.Idle();
    private long observeAt;
    private long surveyAt;
    private volatile boolean isBusy;

    /**
     * @param priority this member's claim to the leadership
     * @param wantsVote whether this member promotes itself if it is a learner
     */
    Autopilot(
            Controls controls,
            Pace pace,
            long priority,
            boolean wantsVote,
            Logbook logbook,
            LongSupplier nanoClock) {
        this.controls = controls;
        this.pace = pace;
        this.logbook = logbook;
        this.nanoClock = nanoClock;
        this.startNanos = nanoClock.getAsLong();
        chores.add(new Defragmenting(pace));
        chores.add(new AlarmLifting(pace));
        if (wantsVote) {
            chores.add(new Promotion(pace));
        }
        chores.add(new QuotaWarning(pace, logbook::closeToQuota));
        chores.add(new Leadership(pace, priority, disk::typicalNanos));
    }

    /** What this member tells the others. Any thread. */
    Report report() {
        return controls.report(isBusy, disk.typicalNanos(), logbook.notes());
    }

    /** Continues where it is possible. Call this several times per interval. */
    void turn() {
        long now = nanoClock.getAsLong() - startNanos;
        switch (phase) {
            case Phase.Surveying(List<Chore> due, var survey) when survey.isDone() ->
                    surveyed(
                            due,
                            survey.exceptionally(_ -> ClusterSurvey.WITHOUT_QUORUM).join(),
                            now);
            case Phase.Acting acting when acting.result().isDone() -> acted(acting, now);
            default -> {}
        }
        if (now >= observeAt) {
            observeAt = now + pace.times(1);
            observe(now);
        }
    }

    private void observe(long now) {
        Situation here = controls.look();
        logbook.setPaused(here.isPaused());
        disk.sample(here.syncs(), here.syncsNanos());
        List<Chore> due = new ArrayList<>();
        for (Chore chore : chores) {
            if (chore.observe(here, now)) {
                due.add(chore);
            } else if (!chore.keepsPlan(here)) {
                logbook.release(chore.action());
            }
        }
        if (phase instanceof Phase.Idle && now >= surveyAt && !due.isEmpty()) {
            survey(due);
        }
    }

    private void survey(List<Chore> due) {
        phase = new Phase.Surveying(due, controls.survey().toCompletableFuture());
    }

    private void surveyed(List<Chore> due, ClusterSurvey survey, long now) {
        Situation here = controls.look();
        String trouble = survey.trouble(here, pace);
        for (Chore chore : due) {
            switch (chore.plan(here, survey, now)) {
                case null -> logbook.release(chore.action());
                case Chore.Hold(String reason) when reason.equals(trouble) ->
                        logbook.waits(chore.action(), reason);
                case Chore.Hold(String reason) -> logbook.holdsBack(chore.action(), reason);
                case Chore.Step _ when survey.isPaused(here) ->
                        logbook.defers(
                                chore.action(), "it is paused until plinth ctl autopilot resume");
                case Chore.Step _ when trouble != null -> logbook.waits(chore.action(), trouble);
                case Chore.Step step -> {
                    attempt(chore, step, survey, here, now);
                    return;
                }
            }
        }
        rest(now, RETRY_INTERVALS);
    }

    private void attempt(
            Chore chore, Chore.Step step, ClusterSurvey survey, Situation here, long now) {
        Report busy = survey.first(Report::isBusy).orElse(null);
        if (busy != null) {
            logbook.defers(step.action(), "member " + here.name(busy.memberId()) + " has its turn");
            long rank = here.members().stream().filter(each -> each.id() < here.selfId()).count();
            rest(now, isBusy ? 2 * rank : 0);
        } else if (!isBusy) {
            isBusy = true;
            survey(List.of(chore));
        } else {
            logbook.began(step);
            phase =
                    new Phase.Acting(
                            chore, step, now, step.work().apply(controls).toCompletableFuture());
        }
    }

    private void acted(Phase.Acting acting, long now) {
        CompletableFuture<String> result = acting.result();
        boolean hasSucceeded = !result.isCompletedExceptionally();
        if (hasSucceeded) {
            logbook.completed(acting.step(), result.join(), now - acting.since());
        } else {
            Throwable cause = result.exceptionNow();
            logbook.failed(
                    acting.step(),
                    cause.getMessage() == null ? cause.toString() : cause.getMessage());
        }
        acting.chore().ended(hasSucceeded, controls.look(), now);
        rest(now, 0);
    }

    private void rest(long now, long intervals) {
        isBusy = false;
        phase = new Phase.Idle();
        surveyAt = now + pace.times(intervals);
    }
}
