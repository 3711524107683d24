package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.rpc.Call;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Receives the requests of a call, and charges them to the memory budget while they arrive. */
public abstract class Receiver implements Call.Listener {
    protected final Call call;
    private final MemoryBudget memory;

    /** Null until a request is large enough to be charged. */
    private @Nullable ArrivingRequest arriving;

    protected Receiver(Call call, MemoryBudget memory) {
        this.call = call;
        this.memory = memory;
    }

    public final Call call() {
        return call;
    }

    /** Who is told how a wait for memory ends; null if the requests of this call never wait. */
    protected ArrivingRequest.@Nullable Owner owner() {
        return null;
    }

    @Override
    public final Call.Memory announced(int length, @Nullable LongSupplier connectionBytes) {
        boolean isSmall = length <= ArrivingRequest.SMALL_BYTES;
        if (arriving == null && !isSmall && memory.isBounded()) {
            arriving = new ArrivingRequest(memory, owner());
        }
        if (arriving != null && !arriving.admits(length, connectionBytes)) {
            return Call.Memory.AWAITED;
        }
        return arriving != null && owner() != null ? Call.Memory.RESERVED : Call.Memory.UNRESERVED;
    }

    @Override
    public final void arrived(int bytes) {
        if (arriving != null) {
            arriving.received(bytes);
        }
    }

    @Override
    public final void message(byte[] array, int offset, int length) {
        if (arriving != null) {
            arriving.read();
        }
        received(array, offset, length);
    }

    /** Takes over a complete request. */
    protected abstract void received(byte[] array, int offset, int length);

    /** Call this when the request is charged as a log entry. */
    public final void proposed() {
        if (arriving != null) {
            arriving.close();
        }
    }

    @Override
    public void ended() {
        if (arriving != null) {
            arriving.end();
        }
    }
}
