package dev.plinth.steward;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.steward.survey.Survey;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Takes the steps that a member's reconcilers want, if they are safe, and one at a time in the
 * whole cluster.
 *
 * <p>No member commands another, and nothing is stored. When a reconciler is due, the steward
 * surveys the others and asks the reconciler for a step. If {@link Safety} allows the step and no
 * other steward is busy, the steward <em>claims</em> the step: it reports itself as busy. Then it
 * repeats the survey and the checks, and only then takes the step. If two stewards do this
 * together, the one that claimed later sees the other's claim in its second survey, so they never
 * both act. That needs no clocks and no leader. If both see each other, they back off for different
 * times.
 *
 * <p>Between the two surveys, the steward writes a {@link WriteProbe}, an entry that changes
 * nothing. In the second survey, a member counts as healthy only if it has stored that entry,
 * because its report would not show a hung disk.
 *
 * <p>In both surveys, the {@link DependentGroups}, which are the keyspaces, must agree as well.
 *
 * <p>There is one exception to "one at a time": a {@link Step.Change} waits only for other changes,
 * and not for a running maintenance task. A deleted pod may be killed before a defragmentation
 * ends, so it cannot wait. Nor does it need to, because the defragmenting member keeps voting.
 */
public final class Steward implements Agent {
    /**
     * The age at which a survey is repeated, so that a process that was paused does not act on what
     * it heard before.
     */
    private static final long SURVEY_AGE_NANOS_MAX = 3 * Reports.TIMEOUT_NANOS;

    /**
     * If its second survey finds an obstacle, a steward pauses for {@code 2 * BACKOFF_NANOS *
     * rank}; see {@link #rank}.
     */
    private static final long BACKOFF_NANOS = 250_000_000L;

    /** How long {@link #eligibleSuccessors} waits for a report. */
    private static final long QUICK_REPORT_TIMEOUT_NANOS = 250_000_000L;

    /** How many election timeouts the members get to store a probe. */
    private static final int PROBE_ELECTION_TIMEOUTS = 2;

    /**
     * The steward's times.
     *
     * @param turnIntervalNanos the longest time between two turns
     * @param electionTimeoutNanos the election timeout
     * @param changeTimeoutNanos the time after which a change counts as failed
     */
    public record Times(
            long turnIntervalNanos, long electionTimeoutNanos, long changeTimeoutNanos) {}

    /** A step that has begun. {@code result} completes when it ends. */
    private record RunningStep(Step step, long startedAt, CompletableFuture<String> result) {}

    private final Controls controls;
    private final Peers peers;
    private final Times times;
    private final Clock clock;
    private final long startNanos;

    /**
     * The reconcilers in the order in which they get a survey: the one that had the latest survey
     * is at the end.
     */
    private final List<Reconciler> reconcilers;

    /** The reconcilers in their original order, for other threads. */
    private final List<Reconciler> allReconcilers;

    /** Continuations of work that other threads have completed, for the next turn. */
    private final Queue<Runnable> continuations = new ConcurrentLinkedQueue<>();

    private volatile Runnable waker = () -> {};

    /**
     * The step for which this steward reports itself as busy. It is set before the second survey,
     * and cleared when the step is given up, a change ends, or a maintenance task begins.
     */
    private volatile @Nullable Step claim;

    /** Whether a maintenance task is running, which is any step but a {@link Step.Change}. */
    private volatile boolean isMaintenanceRunning;

    private volatile boolean isStopping;

    /** The change of members or leader that is under way; null if there is none. */
    private @Nullable RunningStep runningChange;

    /** The probe for the current {@link #claim}; null if the cluster has no other member. */
    private @Nullable WriteProbe probe;

    /**
     * Repeats the second survey at {@link #surveyRetryAt}; null unless members still lack the
     * probe.
     */
    private volatile @Nullable Runnable surveyRetry;

    private long surveyRetryAt;
    private boolean isSurveying;
    private long nextSurveyAt;
    private long nextSampleAt;

    /** The commit index at the last sample. One is taken every half election timeout. */
    private long sampledIndex;

    /**
     * The sample before {@link #sampledIndex}. Without a probe, a member counts as caught up if it
     * has stored this index.
     */
    private long recentIndex;

    /** Creates a steward, which does nothing until its first turn. */
    public Steward(
            Controls controls,
            Peers peers,
            List<Reconciler> reconcilers,
            Times times,
            Clock clock) {
        this.controls = controls;
        this.peers = peers;
        this.reconcilers = new ArrayList<>(reconcilers);
        this.allReconcilers = List.copyOf(reconcilers);
        this.times = times;
        this.clock = clock;
        this.startNanos = clock.monotonicNanos();
    }

    /**
     * Whether any feature is on. Without reconcilers, the steward only reports, and needs no turns.
     */
    boolean hasReconcilers() {
        return !reconcilers.isEmpty();
    }

    /** Sets the action that asks for the steward's next turn. */
    public void wakeWith(Runnable newWaker) {
        waker = newWaker;
    }

    /** Takes no further step, and tells the others not to count on this member. Any thread. */
    public void stop() {
        isStopping = true;
    }

    /**
     * Finds the voters to which {@link Safety} would let this member hand its leadership. This is
     * for a leader that cannot stay, so it needs neither a turn of this steward nor a quorum. It
     * does not check how far the voters have stored the log, because the caller does that. Any
     * thread.
     */
    public CompletionStage<Set<Long>> eligibleSuccessors() {
        LocalState here = controls.localState();
        List<ClusterMember> voters =
                here.otherVoters().stream()
                        .filter(voter -> here.isConnectedFor(voter.id(), /* nanos= */ 0))
                        .toList();
        return Reports.ask(
                        (url, route, body, _) ->
                                peers.send(url, route, body, QUICK_REPORT_TIMEOUT_NANOS),
                        voters.stream().flatMap(voter -> voter.peerUrls().stream()).toList())
                .thenApply(reports ->
                        new Safety(
                                new Survey(
                                        here,
                                        /* hasQuorum= */ true,
                                        /* recentIndex= */ 0,
                                        reports)))
                .thenApply(safety ->
                        voters.stream()
                                .filter(voter -> safety.allows(new Step.HandOver(voter)))
                                .map(ClusterMember::id)
                                .collect(Collectors.toSet()));
    }

    /** The repairs and changes that are held back, with their reasons. Any thread. */
    List<String> waitReasons() {
        return allReconcilers.stream()
                .flatMap(Reconciler::conditions)
                .map(LoggedCondition::text)
                .filter(text -> !text.isEmpty())
                .toList();
    }

    /**
     * Whether a survey waits for members to store the probe, and needs another turn to ask them
     * again. Any thread.
     */
    boolean awaitsProbe() {
        return surveyRetry != null;
    }

    /** Returns the flags that this steward adds to the member's report. Any thread. */
    public Set<Report.Flag> flags() {
        // A step sets isMaintenanceRunning or isStopping before its claim ends, so the claim must
        // be read first.
        Step claimed = claim;
        Set<Report.Flag> flags = EnumSet.noneOf(Report.Flag.class);
        if (claimed != null || isMaintenanceRunning) {
            flags.add(Report.Flag.BUSY);
        }
        if (claimed instanceof Step.Change) {
            flags.add(Report.Flag.CHANGING);
        }
        if (claimed instanceof Step.Stop || isStopping) {
            flags.add(Report.Flag.STOPPING);
        }
        return flags;
    }

    @Override
    public String name() {
        return "steward";
    }

    @Override
    public long idleNanosMax() {
        return times.turnIntervalNanos();
    }

    @Override
    public int doWork() {
        int done = 0;
        for (Runnable continuation; (continuation = continuations.poll()) != null; done++) {
            continuation.run();
        }
        long now = now();
        LocalState here = controls.localState();
        if (now >= nextSampleAt) {
            nextSampleAt = now + times.electionTimeoutNanos() / 2;
            recentIndex = sampledIndex == 0 ? here.ownReport().commitIndex() : sampledIndex;
            sampledIndex = here.ownReport().commitIndex();
        }
        Runnable retry = surveyRetry;
        if (retry != null && now >= surveyRetryAt) {
            surveyRetry = null;
            retry.run();
        }
        if (runningChange != null && now - runningChange.startedAt() > times.changeTimeoutNanos()) {
            boolean isHandOver = runningChange.step() instanceof Step.HandOver;
            runningChange
                    .result()
                    .completeExceptionally(
                            new TimeoutException(
                                    isHandOver ? "the member has not taken over" : "timed out"));
        }
        List<Reconciler> due =
                reconcilers.stream().filter(reconciler -> reconciler.isDue(here, now)).toList();
        if (!due.isEmpty()
                && !isSurveying
                && runningChange == null
                && !isStopping
                && now >= nextSurveyAt
                && !controls.isProvisional()) {
            Reconciler reconciler = due.getFirst();
            reconcilers.remove(reconciler);
            reconcilers.add(reconciler);
            startSurvey(reconciler);
        }
        return done;
    }

    /**
     * Begins a survey: it lets the reconciler prepare, confirms the quorum if needed, and asks the
     * others.
     */
    private void startSurvey(Reconciler reconciler) {
        isSurveying = true;
        LocalState here = controls.localState();
        onStewardThread(
                reconciler.prepare(here, now()),
                urls -> {
                    if (reconciler.checksQuorumFirst(here) && here.leaderId() != 0) {
                        onStewardThread(
                                controls.confirmQuorum(),
                                hasQuorum -> collectReports(reconciler, urls, hasQuorum));
                    } else {
                        collectReports(reconciler, urls, /* hasQuorum= */ false);
                    }
                });
    }

    /**
     * Collects the reports, and then decides. In the second survey, it first asks again while
     * members have yet to store the probe.
     */
    private void collectReports(Reconciler reconciler, List<String> moreUrls, boolean hasQuorum) {
        LocalState here = controls.localState();
        long askedAt = now();
        Step claimed = claim;
        WriteProbe sentProbe = claimed == null ? null : probe;
        long requiredIndex =
                claimed == null || sentProbe == null
                        ? recentIndex
                        : sentProbe.requiredIndex(claimed, here, askedAt);
        List<String> urls = Stream.concat(here.otherUrls().stream(), moreUrls.stream()).toList();
        onStewardThread(
                here.ownReport().hasFlag(Report.Flag.DAMAGED)
                        ? Reports.askIncludingNewMembers(peers, urls, here.ownReport())
                        : Reports.ask(peers, urls),
                reports -> {
                    Survey survey = new Survey(here, hasQuorum, requiredIndex, reports);
                    if (claimed != null
                            && sentProbe != null
                            && askedAt < sentProbe.deadline()
                            && new Safety(survey).awaitsMembers(claimed)) {
                        surveyRetryAt = now() + times.turnIntervalNanos() / 2;
                        surveyRetry = () -> collectReports(reconciler, moreUrls, hasQuorum);
                        return;
                    }
                    isSurveying = false;
                    decide(reconciler, survey, askedAt);
                });
    }

    /**
     * Asks the reconciler for its step, and proceeds unless the step is unsafe, another steward is
     * busy, or a keyspace objects.
     */
    private void decide(Reconciler reconciler, Survey survey, long askedAt) {
        Step step = isStopping ? Step.NOTHING_TO_DO : reconciler.decide(survey, now());
        String obstacle = obstacle(step, survey);
        if (obstacle != null) {
            if (claim != null && !(step instanceof Step.Wait)) {
                nextSurveyAt = now() + 2 * BACKOFF_NANOS * rank(survey.here());
            }
            claim = null;
            reconciler.onWait(obstacle, now());
            return;
        }
        CompletableFuture<Void> consent = askDependents(step, survey).toCompletableFuture();
        if (consent.state() == Future.State.SUCCESS) {
            claimOrTake(reconciler, step, survey, askedAt);
            return;
        }
        isSurveying = true;
        onStewardThread(
                consent.handle((_, failure) -> Optional.ofNullable(failure)),
                failure -> {
                    isSurveying = false;
                    if (failure.isEmpty()) {
                        claimOrTake(reconciler, step, survey, askedAt);
                    } else {
                        claim = null;
                        reconciler.onKeyspaceObjection(
                                String.valueOf(RefusedException.of(failure.get()).getMessage()),
                                now());
                    }
                });
    }

    /** Asks the keyspaces whether the step is safe for them. The stage fails if one objects. */
    private CompletionStage<Void> askDependents(Step step, Survey survey) {
        DependentGroups dependents = controls.dependents();
        long self = survey.here().selfId();
        Set<Long> absent =
                survey.others()
                        .filter(other -> other.hasFlag(Report.Flag.STOPPING))
                        .map(Report.Running::memberId)
                        .collect(Collectors.toCollection(HashSet::new));
        if (step instanceof Step.Stop || step instanceof Step.Restart) {
            absent.add(self);
        }
        return switch (step) {
            case Step.Stop() -> dependents.checkAbsence(absent);
            // The repair that follows removes this member, and gives up all its files.
            case Step.Restart() -> dependents.checkRemoval(self, absent);
            case Step.Remove(ClusterMember gone, _) -> dependents.checkRemoval(gone.id(), absent);
            case Step.Promote(ClusterMember learner) -> dependents.checkPromotion(learner.id());
            default -> CompletableFuture.completedStage(null);
        };
    }

    /**
     * Continues with a step that is safe. If the step is claimed already, and the survey is still
     * current, takes the step. Otherwise claims it, writes a probe, and surveys again.
     */
    private void claimOrTake(Reconciler reconciler, Step step, Survey survey, long askedAt) {
        if (claim == null
                || claim.getClass() != step.getClass()
                || isStopping
                || isOutdated(survey, askedAt)) {
            claim = step;
            probe = sendProbe(survey);
            startSurvey(reconciler);
        } else {
            take(reconciler, step, survey.here());
        }
    }

    private @Nullable WriteProbe sendProbe(Survey firstSurvey) {
        if (firstSurvey.here().others().isEmpty()) {
            return null;
        }
        // The stage is ignored, because a damaged member may never apply the entry. The next survey
        // shows who has stored it.
        var _ = controls.probe();
        return WriteProbe.after(
                firstSurvey, now() + PROBE_ELECTION_TIMEOUTS * times.electionTimeoutNanos());
    }

    /** Returns why the step cannot be taken now; null if it can. */
    private static @Nullable String obstacle(Step step, Survey survey) {
        if (step instanceof Step.Wait(String reason)) {
            return reason;
        }
        Safety safety = new Safety(survey);
        String objection = safety.objection(step);
        if (objection != null) {
            return objection;
        }
        Report.Flag conflictingFlag =
                step instanceof Step.Change ? Report.Flag.CHANGING : Report.Flag.BUSY;
        // A member whose disk hangs never ends its task, and must not keep the alarm NOSPACE
        // raised.
        boolean waitsForAll = step instanceof Step.Change || !safety.lacksOnlySpace();
        return survey.others()
                .filter(other -> other.hasFlag(conflictingFlag))
                .filter(other -> waitsForAll || safety.isWorkingVoter(other.memberId()))
                .findFirst()
                .map(other -> "member " + survey.here().name(other.memberId()) + " has its turn")
                .orElse(null);
    }

    /**
     * Returns this member's position by ID, so that stewards in each other's way wait for different
     * times.
     */
    private static long rank(LocalState here) {
        return here.members().stream().filter(each -> each.id() < here.selfId()).count();
    }

    /**
     * Whether a survey or its probe is too old, or the leader, the CORRUPT alarms or the members
     * have changed since.
     */
    private boolean isOutdated(Survey survey, long askedAt) {
        LocalState present = controls.localState();
        return now() - askedAt > SURVEY_AGE_NANOS_MAX
                || (probe != null && now() - probe.deadline() > SURVEY_AGE_NANOS_MAX)
                || present.leaderId() != survey.here().leaderId()
                || !present.membersWithAlarm(AlarmType.CORRUPT)
                        .equals(survey.here().membersWithAlarm(AlarmType.CORRUPT))
                || !present.members().equals(survey.here().members());
    }

    private void take(Reconciler reconciler, Step step, LocalState here) {
        reconciler.onStepBegan(here);
        if (step instanceof Step.Stop) {
            stop();
        }
        RunningStep running =
                new RunningStep(step, now(), controls.takeStep(step).toCompletableFuture());
        if (step instanceof Step.Change) {
            runningChange = running;
        } else {
            isMaintenanceRunning = true;
            claim = null;
        }
        onStewardThread(
                running.result().handle((text, failure) -> outcome(running, text, failure)),
                outcome -> onStepEnded(reconciler, step, outcome));
    }

    private Reconciler.Outcome outcome(
            RunningStep running, String text, @Nullable Throwable failure) {
        return new Reconciler.Outcome(
                failure == null,
                failure == null ? text : String.valueOf(RefusedException.of(failure).getMessage()),
                now() - running.startedAt());
    }

    private void onStepEnded(Reconciler reconciler, Step step, Reconciler.Outcome outcome) {
        reconciler.onStepEnded(step, outcome, controls.localState(), now());
        if (step instanceof Step.Change) {
            runningChange = null;
            claim = null;
        } else {
            isMaintenanceRunning = false;
        }
    }

    /** Passes a stage's result to {@code next} in a later turn. The stage must never fail. */
    private <T> void onStewardThread(CompletionStage<T> stage, Consumer<T> next) {
        CompletableFuture<T> result = stage.toCompletableFuture();
        var _ =
                result.whenComplete((_, _) -> {
                    continuations.add(() -> next.accept(result.join()));
                    waker.run();
                });
    }

    private long now() {
        return clock.monotonicNanos() - startNanos;
    }
}
