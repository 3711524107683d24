package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ReservedCapacity;
import dev.plinth.server.rpc.Call;
import io.grpc.Status;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Handles a call that arrives while its store has reached its limit of open calls. Health checks
 * and compactions are exempt from that limit ({@link ExemptRequests}), but only the request shows
 * whether a call is one of them. So the call takes a spare slot ({@link ReservedCapacity}) until
 * its single request has arrived. If the request is exempt, the method starts. Otherwise the call
 * is refused. All methods run on the call's event loop.
 */
final class OverQuotaCall implements Call.Listener {
    private final Call call;
    private final Call.Handler handler;
    private final ExemptRequests exemptRequests;
    private final ReservedCapacity capacity;
    private final Status refusal;

    /** Null once the call is refused or has ended, or its permit has taken the slot over. */
    private ReservedCapacity.@Nullable Slot slot;

    private byte @Nullable [] request;

    /** The method's own listener, once the method has started. */
    private Call.Listener methodListener = Call.Listener.NONE;

    OverQuotaCall(
            Call call,
            Call.Handler handler,
            ExemptRequests exemptRequests,
            ReservedCapacity capacity,
            Status refusal) {
        this.call = call;
        this.handler = handler;
        this.exemptRequests = exemptRequests;
        this.capacity = capacity;
        this.refusal = refusal;
    }

    /**
     * Takes a slot of {@code bytes} and asks for the request, or refuses the call. Returns this
     * listener.
     */
    Call.Listener start(long bytes) {
        slot = capacity.tryTakeSlot(bytes, /* onDisplaced= */ () -> call.runLater(this::refuse));
        if (slot == null) {
            call.close(refusal);
        } else {
            // Ask for two requests, to notice a client that violates the protocol by sending a
            // second one.
            call.request(2);
        }
        return this;
    }

    private void refuse() {
        if (slot != null) {
            releaseSlot();
            call.close(refusal);
        }
    }

    private void releaseSlot() {
        if (slot != null) {
            capacity.release(slot);
            slot = null;
        }
    }

    @Override
    public Call.MemoryState onLengthAnnounced(int length, @Nullable LongSupplier connectionBytes) {
        if (length > ExemptRequests.BYTES_MAX) {
            refuse();
        }
        // For a refused call, AWAITED keeps the client from sending the rest of its request.
        return slot == null ? Call.MemoryState.AWAITED : Call.MemoryState.UNRESERVED;
    }

    @Override
    public void onMessage(byte[] array, int offset, int length) {
        // Check the length again: the request may have been compressed, or come from the JSON
        // gateway, which announces no length.
        if (request == null
                && length <= ExemptRequests.BYTES_MAX
                && exemptRequests.includes(array)) {
            request = array;
        } else {
            refuse();
        }
    }

    @Override
    public void onHalfClose() {
        byte[] bytes = request;
        // Until now, a newer call could take the slot away. makePermanent() fails if one has.
        if (bytes == null || slot == null || !capacity.makePermanent(slot)) {
            refuse();
            return;
        }
        methodListener = handler.start(call);
        if (methodListener instanceof RequestReader reader) {
            // From now on the permit frees the slot, since a queue may keep the call in memory
            // after it has ended.
            ReservedCapacity.Slot kept = slot;
            slot = null;
            reader.permit().holdOpenCallCharge(() -> capacity.release(kept));
        }
        // Replay the request and its end to the method, which has not seen them.
        byte[] array = methodListener.allocateArray(bytes.length);
        int offset = methodListener.offsetFor(bytes.length);
        System.arraycopy(bytes, 0, array, offset, bytes.length);
        methodListener.onMessage(array, offset, bytes.length);
        methodListener.onHalfClose();
    }

    @Override
    public void onReady() {
        methodListener.onReady();
    }

    @Override
    public void onEnded() {
        try {
            methodListener.onEnded();
        } finally {
            releaseSlot();
        }
    }
}
