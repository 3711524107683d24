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
 * Confirms route fences for this member, and lets an operator's calls wait for the confirmations of
 * all members. A {@link RouteFence} blocks a port or name that has moved to another store, until
 * every member has confirmed the move. This member confirms once it can never act on an earlier
 * catalog again: neither on an open connection, nor after a crash. Only the controller's turns may
 * use this class.
 */
final class FenceConfirmations {
    /** How long an operator's call waits for the confirmations. */
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(6);

    private static final long RETRY_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** An operator's call that waits until no route of its address is fenced. */
    private record Call(Address address, CompletableFuture<Void> done) {}

    private final ControllerContext context;
    private final List<Call> calls = new ArrayList<>();
    private boolean isBusy;
    private boolean hasWarned;

    FenceConfirmations(ControllerContext context) {
        this.context = context;
    }

    /**
     * Starts a confirmation if a fence waits for this member, and completes the calls whose
     * addresses are no longer fenced.
     */
    void turn() {
        if (!isBusy && !context.store().isBehind() && context.store().awaits(context.memberId())) {
            confirm();
        }
        calls.removeIf(call ->
                call.done().isDone() || (fenceReason(call) == null && call.done().complete(null)));
    }

    /**
     * Makes the catalog durable, waits until the open connections are routed by it, and then
     * proposes the confirmation.
     */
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
        context.tasks().after(RETRY_PAUSE_NANOS, () -> isBusy = false);
    }

    /**
     * Completes {@code done} when clients can use the address. After {@link #PATIENCE_NANOS}, it
     * fails {@code done} with a message that names the members that have not confirmed the address.
     */
    void await(Address address, CompletableFuture<Void> done) {
        Call call = new Call(address, done);
        if (fenceReason(call) == null) {
            done.complete(null);
        } else {
            calls.add(call);
            context.tasks().after(PATIENCE_NANOS, () -> giveUp(call));
        }
    }

    /** Says whose confirmation the call's address waits for; null if it is not fenced. */
    private @Nullable String fenceReason(Call call) {
        return context.state().fenceOn(call.address());
    }

    private void giveUp(Call call) {
        String fence = fenceReason(call);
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
