package dev.plinth.server.call;

import dev.plinth.server.call.MemoryBudget.Use;
import dev.plinth.server.member.RefusedException;
import dev.plinth.server.rpc.GrpcCall;
import dev.plinth.server.rpc.MessageAdmission;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerStreamTracer;
import io.grpc.Status;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Gives requests their memory before they arrive. A unary request announces its length. If there is
 * no room for it, it waits, and its client can send no more than the stream's first window.
 *
 * <p>Those first bytes are charged too, and a request is refused if too many of them wait. Messages
 * on streams (watches and lease renewals) are charged as they arrive, but neither wait nor are
 * refused, because a lease must not expire just because others send a lot. Messages of up to
 * {@value #SMALL_BYTES} bytes cost nothing here.
 *
 * <p>Only used if there is a budget. It then costs a few objects per call.
 */
public final class ReceivedBytes extends ServerStreamTracer.Factory {

    private static final int SMALL_BYTES = 1024;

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
     * Lets the request of a unary call wait for memory. Call this before requesting the message.
     *
     * @return the memory for the request, which ends with the call at the latest
     */
    static @Nullable Reservation reserveFor(
            @Nullable ServerStreamTracer tracer, Consumer<RefusedException> refusal) {
        if (tracer instanceof Stream stream) {
            stream.refusal = refusal;
            return stream.reserved;
        }
        return null;
    }

    /**
     * One call. Its messages arrive on the event loop; other threads read them and grant memory.
     */
    private static final class Stream extends ServerStreamTracer implements MessageAdmission {
        private static final long ENDED = -1;

        private final MemoryBudget memory;
        private final Reservation reserved;

        /** The received bytes that {@link #reserved} does not cover. */
        private final AtomicLong unreserved = new AtomicLong();

        private volatile @Nullable Consumer<RefusedException> refusal;
        private volatile boolean isCovered;
        private int length;

        Stream(MemoryBudget memory) {
            this.memory = memory;
            this.reserved = new Reservation(memory, Use.REQUESTS);
        }

        @Override
        public boolean admits(int messageBytes, Runnable admitted) {
            Consumer<RefusedException> refuse = refusal;
            length = messageBytes;
            isCovered = length <= SMALL_BYTES || (refuse != null && reserved.tryHold(length));
            if (isCovered || refuse == null) {
                return true;
            }
            reserved.await(
                    length,
                    () -> {
                        isCovered = true;
                        release(0);
                        admitted.run();
                    },
                    refuse);
            return false;
        }

        @Override
        public void inboundWireSize(long bytes) {
            if (isCovered) {
                return;
            }
            boolean fits = memory.chargeUnreserved(bytes);
            Consumer<RefusedException> refuse = refusal;
            if (unreserved.getAndUpdate(now -> now == ENDED ? ENDED : now + bytes) == ENDED) {
                var _ = memory.chargeUnreserved(-bytes);
            } else if (!fits && refuse != null) {
                end();
                refuse.accept(memory.refusal(Use.REQUESTS, length, "but too many wait already"));
            }
        }

        @Override
        public void inboundMessageRead(int number, long wireBytes, long bytes) {
            release(0);
        }

        @Override
        public void streamClosed(Status status) {
            end();
        }

        private void end() {
            reserved.close();
            release(ENDED);
        }

        private void release(long next) {
            long held = unreserved.getAndUpdate(now -> now == ENDED ? ENDED : next);
            if (held > 0) {
                var _ = memory.chargeUnreserved(-held);
            }
        }
    }
}
