package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.RouteFence;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Confirms each {@link RouteFence} once this member can never act on an earlier catalog again:
 * neither on an open connection, nor after a crash. Only for the controller's turns.
 */
final class FenceConfirmations {
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(6);
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** An operator's call that waits until no route of its address is fenced. */
    private record Call(Address address, CompletableFuture<Void> done) {}

    private final ControllerContext context;
    private final List<Call> calls = new ArrayList<>();
    private boolean isBusy;
    private boolean hasWarned;

    FenceConfirmations(ControllerContext context) {
        this.context = context;
    }

    void turn() {
        if (!isBusy && !context.store().isBehind() && context.store().awaits(context.memberId())) {
            confirm();
        }
        calls.removeIf(call ->
                call.done().isDone() || (fence(call) == null && call.done().complete(null)));
    }

    private void confirm() {
        isBusy = true;
        CatalogChange change =
                new CatalogChange.Confirm(context.memberId(), context.store().serial());
        context.tasks()
                .then(
                        context.tasks()
                                .blocking(() -> {
                                    context.main().save();
                                    return true;
                                })
                                .thenCompose(_ -> context.state().portsSettled())
                                .thenCompose(_ -> context.state().change(change)),
                        _ -> {
                            isBusy = false;
                            hasWarned = false;
                        },
                        this::failed);
    }

    private void failed(Throwable cause) {
        if (!hasWarned) {
            hasWarned = true;
            context.log()
                    .warn(
                            "cannot confirm a keyspace's new port or name yet",
                            "error",
                            String.valueOf(cause.getMessage()));
        }
        context.tasks().after(PAUSE_NANOS, () -> isBusy = false);
    }

    /**
     * Completes a call when clients can use an address, or fails it after a few seconds, with the
     * members that have not confirmed the address.
     */
    void await(Address address, CompletableFuture<Void> done) {
        Call call = new Call(address, done);
        if (fence(call) == null) {
            done.complete(null);
        } else {
            calls.add(call);
            context.tasks().after(PATIENCE_NANOS, () -> giveUp(call));
        }
    }

    private @Nullable String fence(Call call) {
        return context.state().fenceOn(call.address());
    }

    private void giveUp(Call call) {
        String fence = fence(call);
        if (fence != null) {
            call.done()
                    .completeExceptionally(
                            RefusedException.unmapped("the change is made, but " + fence));
        }
    }

    void failCalls() {
        calls.forEach(
                call -> call.done().completeExceptionally(RefusedException.of(EtcdError.STOPPED)));
    }
}
