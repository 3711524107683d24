package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Change;
import dev.plinth.keyspaces.catalog.Hold;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Confirms each {@link Hold} once this member can never act on an earlier catalog again: neither on
 * an open connection, nor after a crash. Only for the keeper's turns.
 */
final class Confirmations {
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(6);
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private record Call(Address address, CompletableFuture<Void> done) {}

    private final Desk desk;
    private final List<Call> calls = new ArrayList<>();
    private boolean isBusy;
    private boolean hasWarned;

    Confirmations(Desk desk) {
        this.desk = desk;
    }

    void turn() {
        if (!isBusy && !desk.store().isBehind() && desk.store().awaits(desk.memberId())) {
            confirm();
        }
        calls.removeIf(
                call -> call.done().isDone() || (hold(call) == null && call.done().complete(null)));
    }

    private void confirm() {
        isBusy = true;
        Change change = new Change.Confirm(desk.memberId(), desk.store().serial());
        desk.turns()
                .then(
                        desk.turns()
                                .blocking(() -> {
                                    desk.main().save();
                                    return true;
                                })
                                .thenCompose(_ -> desk.kept().portsSettled())
                                .thenCompose(_ -> desk.kept().change(change)),
                        _ -> {
                            isBusy = false;
                            hasWarned = false;
                        },
                        this::failed);
    }

    private void failed(Throwable cause) {
        if (!hasWarned) {
            hasWarned = true;
            desk.log()
                    .warn(
                            "cannot confirm a keyspace's new port or name yet",
                            "error",
                            String.valueOf(cause.getMessage()));
        }
        desk.turns().after(PAUSE_NANOS, () -> isBusy = false);
    }

    /** Completes a call when clients can use an address, or fails it with what that waits for. */
    void await(Address address, CompletableFuture<Void> done) {
        Call call = new Call(address, done);
        if (hold(call) == null) {
            done.complete(null);
        } else {
            calls.add(call);
            desk.turns().after(PATIENCE_NANOS, () -> giveUp(call));
        }
    }

    private @Nullable String hold(Call call) {
        return desk.kept().holdOn(call.address());
    }

    private void giveUp(Call call) {
        String hold = hold(call);
        if (hold != null) {
            call.done()
                    .completeExceptionally(
                            RefusedException.unmapped("the change is made, but " + hold));
        }
    }

    void failCalls() {
        calls.forEach(
                call -> call.done().completeExceptionally(RefusedException.of(EtcdError.STOPPED)));
    }
}
