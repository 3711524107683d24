package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.Change;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The slow things that one keyspace's {@link Tender} waits for. When one ends, the keeper looks at
 * the keyspace again. After a failure there is a pause.
 */
final class Chores {
    interface Work {
        void run() throws Exception;
    }

    /**
     * A replica applies its queued entries before it closes, and a tenant can make that slow. After
     * this time, it goes on without the place that other keyspaces need for their files.
     */
    private static final long CLOSE_PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final long clusterId;
    private final Desk desk;
    private final Backoff backoff = new Backoff();
    private boolean isWorking;
    private boolean isAsking;
    private boolean isStopping;
    private @Nullable Long pausedUntilNanos;
    private @Nullable Long alarmNanos;

    Chores(long clusterId, Desk desk) {
        this.clusterId = clusterId;
        this.desk = desk;
    }

    /** Whether something has the files or the replica in hand. */
    boolean isWorking() {
        return isWorking;
    }

    /** Whether a proposal, a survey or a pause has yet to end. */
    boolean isWaiting() {
        if (pausedUntilNanos != null && isOver(pausedUntilNanos)) {
            pausedUntilNanos = null;
        }
        return isAsking || pausedUntilNanos != null;
    }

    boolean isStopping() {
        return isStopping;
    }

    void stop() {
        isStopping = true;
    }

    /** Work that has not begun when the keeper stops is left out. */
    <T> void work(Callable<T> work, Consumer<T> done, Consumer<Throwable> failed) {
        isWorking = true;
        desk.files()
                .run(
                        () ->
                                isStopping
                                        ? CompletableFuture.<T>failedStage(new Skipped())
                                        : desk.turns().blocking(work),
                        result -> worked(() -> done.accept(result)),
                        failure ->
                                worked(() -> {
                                    if (!(failure instanceof Skipped)) {
                                        failed.accept(failure);
                                    }
                                }));
    }

    /**
     * @param what completes the sentence "cannot ..."
     */
    void work(String what, Work work, Runnable done) {
        work(asCallable(work), _ -> done.run(), failure -> failed(what, failure));
    }

    /** Also runs when the keeper stops. */
    void close(Work work) {
        isWorking = true;
        desk.files().run(() -> beginClosing(work), _ -> {}, _ -> {});
    }

    /** The result completes when the work gives up its place. */
    private CompletionStage<Boolean> beginClosing(Work work) {
        CompletionStage<Boolean> closed = desk.turns().blocking(asCallable(work));
        desk.turns()
                .then(
                        closed,
                        _ -> worked(() -> {}),
                        failure -> worked(() -> log().error("cannot close a replica", failure)));
        CompletableFuture<Boolean> left = new CompletableFuture<>();
        var _ = closed.whenComplete((_, _) -> left.complete(true));
        desk.turns().after(CLOSE_PATIENCE_NANOS, () -> left.complete(true));
        return left;
    }

    private static Callable<Boolean> asCallable(Work work) {
        return () -> {
            work.run();
            return true;
        };
    }

    private void worked(Runnable result) {
        isWorking = false;
        result.run();
        desk.look().accept(clusterId);
    }

    void failed(String what, Throwable failure) {
        String reason = failure.getMessage();
        report("cannot " + what + ": " + (reason == null ? failure : reason) + "; trying again");
        pause();
    }

    /** The catalog shows the result, so a refusal needs no handling. */
    void propose(Change change) {
        isAsking = true;
        desk.turns()
                .then(
                        desk.kept().change(change),
                        _ -> asked(),
                        _ -> {
                            pause();
                            asked();
                        });
    }

    void survey(Consumer<Survey> done) {
        isAsking = true;
        desk.surveys()
                .run(
                        () -> Survey.make(desk.main(), desk.host().peers(), clusterId),
                        survey -> {
                            done.accept(survey);
                            asked();
                        },
                        _ -> {
                            pause();
                            asked();
                        });
    }

    private void asked() {
        isAsking = false;
        desk.look().accept(clusterId);
    }

    void pause() {
        pausedUntilNanos = now() + backoff.next();
    }

    void forgetFailures() {
        backoff.reset();
        pausedUntilNanos = null;
    }

    long now() {
        return desk.clock().monotonicNanos();
    }

    /** Whether a moment has come. If not, the keeper looks at the keyspace again by then. */
    boolean isOver(long nanos) {
        long left = nanos - now();
        if (left > 0 && (alarmNanos == null || nanos - alarmNanos < 0)) {
            alarmNanos = nanos;
            desk.turns()
                    .after(
                            left,
                            () -> {
                                if (alarmNanos != null && alarmNanos == nanos) {
                                    alarmNanos = null;
                                }
                                desk.look().accept(clusterId);
                            });
        }
        return left <= 0;
    }

    /** Publishes why the replica does not serve, and logs each new reason. */
    void report(@Nullable String trouble) {
        if (trouble != null && !trouble.equals(desk.kept().trouble(clusterId))) {
            log().warn("a keyspace does not serve on this member", "reason", trouble);
        }
        desk.kept().setTrouble(clusterId, trouble);
    }

    Log log() {
        Keyspace keyspace = desk.store().get(clusterId);
        Log log = keyspace == null ? desk.log() : desk.log().with("keyspace", keyspace.name());
        return log.with("cluster-id", MemberIds.text(clusterId));
    }

    private static final class Skipped extends Exception {
        private static final long serialVersionUID = 1L;

        Skipped() {
            super(null, null, false, false);
        }
    }
}
