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
 * every member has confirmed the move. This member confirms once it can never again route a client
 * by the catalog from before the move: neither on an open connection, nor after a crash. Only the
 * keyspace controller's loop may use this class.
 */
final class FenceConfirmations {
    /** How long an operator's call waits for the confirmations. */
    static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(6);

    private static final long RETRY_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** An operator's call that waits until no route of its address is fenced. */
    private record WaitingCall(Address address, CompletableFuture<Void> done) {}

    private final ControllerContext context;
    private final List<WaitingCall> waitingCalls = new ArrayList<>();
    private boolean isConfirming;
    private boolean hasWarned;

    FenceConfirmations(ControllerContext context) {
        this.context = context;
    }

    /**
     * Starts a confirmation if a fence waits for this member, and completes the calls whose
     * addresses are no longer fenced.
     */
    void runTurn() {
        if (!isConfirming
                && !context.store().isBehind()
                && context.store().needsConfirmationFrom(context.memberId())) {
            confirm();
        }
        // Drop the calls that have timed out. Complete and drop those that are no longer fenced.
        waitingCalls.removeIf(call ->
                call.done().isDone() || (fenceReason(call) == null && call.done().complete(null)));
    }

    /**
     * Makes the catalog durable, waits until the open connections are routed by it, and then
     * proposes the confirmation.
     */
    private void confirm() {
        isConfirming = true;
        CatalogChange change =
                new CatalogChange.ConfirmRoutes(context.memberId(), context.store().serial());
        context.tasks()
                .onCompletion(
                        context.tasks()
                                .runOnWorker(() -> {
                                    context.main().checkpoint();
                                    return true;
                                })
                                .thenCompose(_ -> context.state().whenRoutedByCurrentCatalog())
                                .thenCompose(_ -> context.state().propose(change)),
                        _ -> {
                            isConfirming = false;
                            hasWarned = false;
                        },
                        this::warnAndRetryLater);
    }

    private void warnAndRetryLater(Throwable cause) {
        if (!hasWarned) {
            hasWarned = true;
            context.log()
                    .warn(
                            "cannot confirm a keyspace's new port or name yet",
                            "error",
                            String.valueOf(cause.getMessage()));
        }
        context.tasks().schedule(RETRY_PAUSE_NANOS, () -> isConfirming = false);
    }

    /**
     * Completes {@code done} when clients can use the address. After {@link #TIMEOUT_NANOS}, it
     * fails {@code done} with a message that names the members that have not confirmed the address.
     */
    void completeWhenUnfenced(Address address, CompletableFuture<Void> done) {
        WaitingCall call = new WaitingCall(address, done);
        if (fenceReason(call) == null) {
            done.complete(null);
        } else {
            waitingCalls.add(call);
            context.tasks().schedule(TIMEOUT_NANOS, () -> failIfStillFenced(call));
        }
    }

    /** Says whose confirmation the call's address waits for; null if it is not fenced. */
    private @Nullable String fenceReason(WaitingCall call) {
        return context.state().describeFenceOn(call.address());
    }

    private void failIfStillFenced(WaitingCall call) {
        String fence = fenceReason(call);
        if (fence != null) {
            call.done()
                    .completeExceptionally(
                            RefusedException.withUnknownStatus("the change is made, but " + fence));
        }
    }

    void failCalls() {
        waitingCalls.forEach(
                call -> call.done().completeExceptionally(RefusedException.of(EtcdError.STOPPED)));
    }
}
