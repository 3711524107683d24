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
    private static final long CLOSE_PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final long clusterId;
    private final ControllerContext context;
    private final Backoff backoff = new Backoff();
    private boolean isWorking;

    /** Whether a proposal or a survey is under way. */
    private boolean awaitsAnswer;

    private boolean isStopping;
    private @Nullable Long pausedUntilNanos;

    /** When the earliest timer that {@link #isOver} has set is due; null if it knows of none. */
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
        if (pausedUntilNanos != null && isOver(pausedUntilNanos)) {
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
    <T> void work(Callable<T> work, Consumer<T> done, Consumer<Throwable> failed) {
        isWorking = true;
        context.files()
                .run(
                        () ->
                                isStopping
                                        ? CompletableFuture.<T>failedStage(new Skipped())
                                        : context.tasks().blocking(work),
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
    void work(String what, Work work, Runnable done) {
        work(asCallable(work), _ -> done.run(), failure -> failed(what, failure));
    }

    /**
     * Runs the work that closes a replica. Unlike other work, it also runs while the controller
     * stops.
     */
    void close(Work work) {
        isWorking = true;
        context.files().run(() -> beginClosing(work), _ -> {}, _ -> {});
    }

    /**
     * Starts the work. The result completes when the work no longer counts toward the limit on file
     * work.
     */
    private CompletionStage<Boolean> beginClosing(Work work) {
        CompletionStage<Boolean> closed = context.tasks().blocking(asCallable(work));
        context.tasks()
                .then(
                        closed,
                        _ -> endWork(() -> {}),
                        failure -> endWork(() -> log().error("cannot close a replica", failure)));
        CompletableFuture<Boolean> leftLimit = new CompletableFuture<>();
        var _ = closed.whenComplete((_, _) -> leftLimit.complete(true));
        context.tasks().after(CLOSE_PATIENCE_NANOS, () -> leftLimit.complete(true));
        return leftLimit;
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
        context.enqueue().accept(clusterId);
    }

    /** Reports a failure as "cannot {@code what}", and pauses. */
    void failed(String what, Throwable failure) {
        String reason = failure.getMessage();
        report("cannot " + what + ": " + (reason == null ? failure : reason) + "; trying again");
        pause();
    }

    /**
     * Proposes a change of the catalog. A failure only causes a pause, because the reconciler then
     * reads the catalog and decides again.
     */
    void propose(CatalogChange change) {
        awaitsAnswer = true;
        context.tasks()
                .then(
                        context.state().change(change),
                        _ -> answered(),
                        _ -> {
                            pause();
                            answered();
                        });
    }

    /**
     * Asks the other members about this keyspace, and passes their reports to {@code done} in a
     * turn of the controller.
     */
    void survey(Consumer<CatalogSurvey> done) {
        survey(CompletableFuture::new, done);
    }

    /** Members that have not responded so long after they were asked count as silent. */
    void survey(long timeoutNanos, Consumer<CatalogSurvey> done) {
        survey(
                () -> {
                    CompletableFuture<Void> timeout = new CompletableFuture<>();
                    context.tasks().after(timeoutNanos, () -> timeout.complete(null));
                    return timeout;
                },
                done);
    }

    private void survey(Supplier<CompletionStage<Void>> timeout, Consumer<CatalogSurvey> done) {
        awaitsAnswer = true;
        context.surveys()
                .run(
                        () ->
                                CatalogSurvey.make(
                                        context.main(),
                                        context.host().peers(),
                                        clusterId,
                                        timeout.get()),
                        survey -> {
                            done.accept(survey);
                            answered();
                        },
                        _ -> {
                            pause();
                            answered();
                        });
    }

    private void answered() {
        awaitsAnswer = false;
        context.enqueue().accept(clusterId);
    }

    /**
     * Begins a pause, during which {@link #isWaiting} is true. The pauses grow until {@link
     * #forgetFailures}.
     */
    void pause() {
        pausedUntilNanos = now() + backoff.next();
    }

    void forgetFailures() {
        backoff.reset();
        pausedUntilNanos = null;
    }

    long now() {
        return context.clock().monotonicNanos();
    }

    /**
     * Whether the monotonic clock has reached {@code deadlineNanos}. If not, this sets a timer, so
     * that the controller looks at the keyspace again by then.
     */
    boolean isOver(long deadlineNanos) {
        long leftNanos = deadlineNanos - now();
        if (leftNanos > 0 && (timerAtNanos == null || deadlineNanos - timerAtNanos < 0)) {
            timerAtNanos = deadlineNanos;
            context.tasks()
                    .after(
                            leftNanos,
                            () -> {
                                if (timerAtNanos != null && timerAtNanos == deadlineNanos) {
                                    timerAtNanos = null;
                                }
                                context.enqueue().accept(clusterId);
                            });
        }
        return leftNanos <= 0;
    }

    /**
     * Publishes why the replica does not serve, and logs each new reason. Null withdraws the
     * reason.
     */
    void report(@Nullable String trouble) {
        if (trouble != null && !trouble.equals(context.state().trouble(clusterId))) {
            log().warn("a keyspace does not serve on this member", "reason", trouble);
        }
        context.state().setTrouble(clusterId, trouble);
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
