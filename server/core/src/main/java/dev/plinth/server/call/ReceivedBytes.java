package dev.plinth.server.call;

import dev.plinth.server.call.MemoryBudget.Use;
import dev.plinth.server.member.RefusedException;
import dev.plinth.server.rpc.GrpcCall;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerStreamTracer;
import io.grpc.Status;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Charges requests to the memory budget while they are being received. A call keeps a message's
 * bytes in memory until it is complete. So with many large requests at once, all of them would be
 * in memory before the first one reaches a method. The network buffers would run out, and every
 * call on the connection would fail.
 *
 * <p>A request that does not fit is rejected before it is complete, and its memory is released.
 * Messages on streams (watches and lease renewals) are charged but never rejected, because a lease
 * must not expire just because others send a lot. The first {@value #SMALL_BYTES} bytes of a
 * message are free, so small messages cost nothing here.
 *
 * <p>Only used if there is a budget. It then costs an object per call.
 */
public final class ReceivedBytes extends ServerStreamTracer.Factory {

    private static final int SMALL_BYTES = 1024;

    /** What each part of a message is charged in addition to its bytes, for their buffers. */
    private static final int PIECE_BYTES = 128;

    private final MemoryBudget memory;

    /** Charges requests to this budget. */
    public ReceivedBytes(MemoryBudget memory) {
        this.memory = memory;
    }

    @Override
    public ServerStreamTracer newServerStreamTracer(String fullMethodName, Metadata headers) {
        return new Stream(memory);
    }

    /** This class's tracer of a call; null for a call within the process. */
    static @Nullable ServerStreamTracer of(ServerCall<?, ?> call) {
        return call instanceof GrpcCall<?, ?> own ? own.tracer(Stream.class) : null;
    }

    /**
     * Sets how to reject a call if its request does not fit. Call this before requesting the
     * message.
     */
    static void onExcess(@Nullable ServerStreamTracer tracer, Consumer<RefusedException> refusal) {
        if (tracer instanceof Stream stream) {
            stream.refusal = refusal;
        }
    }

    /**
     * One call. gRPC reports the parts of its messages in order; its end may be reported on any
     * thread.
     */
    private static final class Stream extends ServerStreamTracer {
        private static final long ENDED = -1;

        private final MemoryBudget memory;
        private final AtomicLong charged = new AtomicLong();
        private volatile @Nullable Consumer<RefusedException> refusal;
        private long received;

        Stream(MemoryBudget memory) {
            this.memory = memory;
        }

        @Override
        public void inboundWireSize(long bytes) {
            received += bytes + PIECE_BYTES;
            long held = charged.get();
            long more = received - SMALL_BYTES - held;
            if (held == ENDED || more <= 0) {
                return;
            }
            Consumer<RefusedException> refuse = refusal;
            if (refuse == null) {
                memory.chargeAlways(Use.REQUESTS, more);
            } else {
                try {
                    memory.charge(Use.REQUESTS, more);
                } catch (RefusedException excess) {
                    refuse.accept(excess);
                    release(ENDED);
                    return;
                }
            }
            if (!charged.compareAndSet(held, held + more)) {
                // The call has just ended.
                memory.release(Use.REQUESTS, more);
            }
        }

        /** The message now belongs to the method, which charges its own memory. */
        @Override
        public void inboundMessageRead(int number, long wireBytes, long bytes) {
            received = 0;
            if (charged.get() != ENDED) {
                release(0);
            }
        }

        @Override
        public void streamClosed(Status status) {
            release(ENDED);
        }

        private void release(long next) {
            long held = charged.getAndUpdate(now -> now == ENDED ? ENDED : next);
            if (held > 0) {
                memory.release(Use.REQUESTS, held);
            }
        }
    }
}
