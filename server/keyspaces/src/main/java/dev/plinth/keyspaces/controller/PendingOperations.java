package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the slow operations of one keyspace's {@link ReplicaReconciler}: work on files, proposals
 * and surveys. When an operation ends, the controller looks at the keyspace again. After a failure,
 * the reconciler pauses before it tries again.
 */
final class PendingOperations {
    interface Work {
        void run() throws Exception;
    }

    /**
     * A replica applies its queued entries before it closes, and a tenant can make that slow. After
     * this time, the closing no longer counts toward the limit on file work, so that other
     * keyspaces need not wait for it.
     */
    private static final long CLOSE_SLOT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final long clusterId;
    private final ControllerContext context;
    private final Backoff backoff = new Backoff();
    private boolean isWorking;

    /** Whether a proposal or a survey is under way. */
    private boolean awaitsAnswer;

    private boolean isStopping;
    private @Nullable Long pausedUntilNanos;

    /**
     * The deadline of the earliest timer set by {@link #isDueElseSetTimer}; null if no timer is
     * known to be pending.
     */
    private @Nullable Long timerAtNanos;

    PendingOperations(long clusterId, ControllerContext context) {
        this.clusterId = clusterId;
        this.context = context;
    }

    /** Whether a background task is working on the files or closing the replica. */
    boolean isWorking() {
        return isWorking;
    }

    /**
     * Whether a proposal, a survey or a pause has yet to end. During a pause, this also sets the
     * timer for its end.
     */
    boolean isWaiting() {
        if (pausedUntilNanos != null && isDueElseSetTimer(pausedUntilNanos)) {
            pausedUntilNanos = null;
        }
        return awaitsAnswer || pausedUntilNanos != null;
    }

    boolean isStopping() {
        return isStopping;
    }

    void stop() {
        isStopping = true;
    }

    /**
     * Runs blocking work in the background, and then {@code done} or {@code failed} in a turn of
     * the controller. Work that has not begun when the controller stops is skipped.
     */
    <T> void runInBackground(Callable<T> work, Consumer<T> done, Consumer<Throwable> failed) {
        isWorking = true;
        context.fileLimiter()
                .run(
                        () ->
                                isStopping
                                        ? CompletableFuture.<T>failedStage(new Skipped())
                                        : context.tasks().runOnWorker(work),
                        result -> endWork(() -> done.accept(result)),
                        failure ->
                                endWork(() -> {
                                    if (!(failure instanceof Skipped)) {
                                        failed.accept(failure);
                                    }
                                }));
    }

    /**
     * Runs blocking work. If it fails, this reports the failure and pauses.
     *
     * @param what completes the sentence "cannot ..."
     */
    void runInBackground(String what, Work work, Runnable done) {
        runInBackground(
                asCallable(work), _ -> done.run(), failure -> reportFailureAndPause(what, failure));
    }

    /**
     * Runs the work that closes a replica. Unlike other work, it also runs while the controller
     * stops.
     */
    void runClosing(Work work) {
        isWorking = true;
        context.fileLimiter().run(() -> beginClosing(work), _ -> {}, _ -> {});
    }

    /**
     * Starts the work. The result completes when the work no longer counts toward the limit on file
     * work.
     */
    private CompletionStage<Boolean> beginClosing(Work work) {
        CompletionStage<Boolean> closed = context.tasks().runOnWorker(asCallable(work));
        context.tasks()
                .onCompletion(
                        closed,
                        _ -> endWork(() -> {}),
                        failure -> endWork(() -> log().error("cannot close a replica", failure)));
        CompletableFuture<Boolean> slotReleased = new CompletableFuture<>();
        var _ = closed.whenComplete((_, _) -> slotReleased.complete(true));
        context.tasks().schedule(CLOSE_SLOT_TIMEOUT_NANOS, () -> slotReleased.complete(true));
        return slotReleased;
    }

    private static Callable<Boolean> asCallable(Work work) {
        return () -> {
            work.run();
            return true;
        };
    }

    private void endWork(Runnable handleResult) {
        isWorking = false;
        handleResult.run();
        context.requestReconcile().accept(clusterId);
    }

    /** Reports a failure as "cannot {@code what}", and pauses. */
    void reportFailureAndPause(String what, Throwable failure) {
        String reason = failure.getMessage();
        reportTrouble(
                "cannot " + what + ": " + (reason == null ? failure : reason) + "; trying again");
        pause();
    }

    /**
     * Proposes a change of the catalog. A failure only causes a pause, because the reconciler then
     * reads the catalog and decides again.
     */
    void propose(CatalogChange change) {
        awaitsAnswer = true;
        context.tasks()
                .onCompletion(
                        context.state().propose(change),
                        _ -> endProposalOrSurvey(),
                        _ -> {
                            pause();
                            endProposalOrSurvey();
                        });
    }

    /**
     * Asks the other members about this keyspace, and passes their reports to {@code done} in a
     * turn of the controller.
     */
    void survey(Consumer<CatalogSurvey> done) {
        // The timeout is a future that never completes.
        survey(CompletableFuture::new, done);
    }

    /**
     * Starts a survey in which a member counts as silent if it does not respond within {@code
     * timeoutNanos}.
     */
    void survey(long timeoutNanos, Consumer<CatalogSurvey> done) {
        survey(
                () -> {
                    CompletableFuture<Void> timeout = new CompletableFuture<>();
                    context.tasks().schedule(timeoutNanos, () -> timeout.complete(null));
                    return timeout;
                },
                done);
    }

    private void survey(Supplier<CompletionStage<Void>> timeout, Consumer<CatalogSurvey> done) {
        awaitsAnswer = true;
        context.surveyLimiter()
                .run(
                        () ->
                                CatalogSurvey.collect(
                                        context.main(),
                                        context.host().peers(),
                                        clusterId,
                                        timeout.get()),
                        survey -> {
                            done.accept(survey);
                            endProposalOrSurvey();
                        },
                        _ -> {
                            pause();
                            endProposalOrSurvey();
                        });
    }

    private void endProposalOrSurvey() {
        awaitsAnswer = false;
        context.requestReconcile().accept(clusterId);
    }

    /**
     * Begins a pause, during which {@link #isWaiting} is true. The pauses grow until {@link
     * #forgetFailures}.
     */
    void pause() {
        pausedUntilNanos = nowNanos() + backoff.nextPauseNanos();
    }

    void forgetFailures() {
        backoff.reset();
        pausedUntilNanos = null;
    }

    long nowNanos() {
        return context.clock().monotonicNanos();
    }

    /**
     * Whether the monotonic clock has reached {@code deadlineNanos}. If not, this sets a timer, so
     * that the controller looks at the keyspace again by then.
     */
    boolean isDueElseSetTimer(long deadlineNanos) {
        long leftNanos = deadlineNanos - nowNanos();
        if (leftNanos > 0 && (timerAtNanos == null || deadlineNanos - timerAtNanos < 0)) {
            timerAtNanos = deadlineNanos;
            context.tasks()
                    .schedule(
                            leftNanos,
                            () -> {
                                if (timerAtNanos != null && timerAtNanos == deadlineNanos) {
                                    timerAtNanos = null;
                                }
                                context.requestReconcile().accept(clusterId);
                            });
        }
        return leftNanos <= 0;
    }

    /**
     * Publishes why the replica does not serve, and logs each new reason. Null withdraws the
     * reason.
     */
    void reportTrouble(@Nullable String trouble) {
        if (trouble != null && !trouble.equals(context.state().whyNotServing(clusterId))) {
            log().warn("a keyspace does not serve on this member", "reason", trouble);
        }
        context.state().setNotServingReason(clusterId, trouble);
    }

    Log log() {
        Keyspace keyspace = context.store().get(clusterId);
        Log log =
                keyspace == null ? context.log() : context.log().with("keyspace", keyspace.name());
        return log.with("cluster-id", MemberIds.text(clusterId));
    }

    /** The result of work that did not run, because the controller stops. */
    private static final class Skipped extends Exception {
        private static final long serialVersionUID = 1L;

        Skipped() {
            super(
                    /* message= */ null,
                    /* cause= */ null,
                    /* enableSuppression= */ false,
                    /* writableStackTrace= */ false);
        }
    }
}
