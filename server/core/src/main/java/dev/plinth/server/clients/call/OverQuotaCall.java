package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ReservedCapacity;
import dev.plinth.server.rpc.Call;
import io.grpc.Status;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Handles a call that arrives while its keyspace has reached its limit of open calls. The call
 * waits for its single request in a slot of the {@link ReservedCapacity}. Its method starts only if
 * that request is a health check or a compaction ({@link ExemptRequests}). Otherwise the call is
 * refused. All methods run on the call's event loop.
 */
final class OverQuotaCall implements Call.Listener {
    private final Call call;
    private final Call.Handler handler;
    private final ExemptRequests exempt;
    private final ReservedCapacity capacity;
    private final Status refusal;

    /** Null once the call is refused or has ended, or its permit has taken the slot over. */
    private ReservedCapacity.@Nullable Slot slot;

    private byte @Nullable [] request;

    /** The method's own listener, once the method has started. */
    private Call.Listener inner = Call.Listener.NONE;

    OverQuotaCall(
            Call call,
            Call.Handler handler,
            ExemptRequests exempt,
            ReservedCapacity capacity,
            Status refusal) {
        this.call = call;
        this.handler = handler;
        this.exempt = exempt;
        this.capacity = capacity;
        this.refusal = refusal;
    }

    /**
     * Takes a slot of {@code bytes} and asks for the request, or refuses the call. Returns this
     * listener.
     */
    Call.Listener start(long bytes) {
        slot = capacity.enter(bytes, /* displaced= */ () -> call.later(this::refuse));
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
            leave();
            call.close(refusal);
        }
    }

    private void leave() {
        if (slot != null) {
            capacity.leave(slot);
            slot = null;
        }
    }

    @Override
    public Call.Memory announced(int length, @Nullable LongSupplier connectionBytes) {
        if (length > ExemptRequests.BYTES_MAX) {
            refuse();
        }
        // For a refused call, AWAITED keeps the client from sending the rest of its request.
        return slot == null ? Call.Memory.AWAITED : Call.Memory.UNRESERVED;
    }

    @Override
    public void message(byte[] array, int offset, int length) {
        // Check the length again: the request may have been compressed, or come from the JSON
        // gateway, which announces no length.
        if (request == null && length <= ExemptRequests.BYTES_MAX && exempt.includes(array)) {
            request = array;
        } else {
            refuse();
        }
    }

    @Override
    public void halfClosed() {
        byte[] bytes = request;
        if (bytes == null || slot == null || !capacity.keep(slot)) {
            refuse();
            return;
        }
        inner = handler.start(call);
        if (inner instanceof RequestReader reader) {
            // From now on the permit frees the slot, since a queue may keep the call in memory
            // after it has ended.
            ReservedCapacity.Slot kept = slot;
            slot = null;
            reader.permit().holdOpenCall(() -> capacity.leave(kept));
        }
        // Replay the request and its end to the method, which has not seen them.
        byte[] array = inner.arrayFor(bytes.length);
        int offset = inner.offsetFor(bytes.length);
        System.arraycopy(bytes, 0, array, offset, bytes.length);
        inner.message(array, offset, bytes.length);
        inner.halfClosed();
    }

    @Override
    public void ready() {
        inner.ready();
    }

    @Override
    public void ended() {
        try {
            inner.ended();
        } finally {
            leave();
        }
    }
}
