package dev.plinth.proxy.memory;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Message;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.RequestItems;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.Marshaller;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;

/**
 * Measures the messages of one call to a member: their bytes while they arrive, and their objects
 * before they are decoded. At the first message that gets no memory, it cancels the call. The
 * call's listener gets neither that message nor a later one. Any thread.
 */
public final class ArrivalMeter {
    /** The heap that is planned for each call covers a message of this size. */
    public static final int UNCHARGED_BYTES_MAX = 4 << 10;

    /** Provides the memory for messages, on a thread of the connection. */
    public interface Charge {
        /**
         * Returns whether the current message may take this many bytes.
         *
         * @param isComplete whether the message will need no more than that
         */
        boolean admit(long bytes, boolean isComplete);
    }

    private final Context.CancellableContext context;
    private final int bytesPerItem;
    private final Charge charge;
    private volatile long refusedBytes;

    /**
     * @param context the call runs in a child of it
     * @param bytesPerItem the heap for each element of a list, beyond its bytes
     */
    public ArrivalMeter(Context context, int bytesPerItem, Charge charge) {
        this.context = context.withCancellation();
        this.bytesPerItem = bytesPerItem;
        this.charge = charge;
    }

    /**
     * How much to wait for before asking again for a message that has taken {@code shownBytes} so
     * far. Its full size is unknown, so this is generous enough for four waits to reach any size.
     * It stops at three quarters of the budget, which keep other long messages out, because a wait
     * for all of it would never end once a watcher has taken a little.
     */
    static long bytesToAwait(long shownBytes, MemoryBudget memory) {
        long all = memory.callBytesMax();
        return Math.max(shownBytes, Math.clamp(2 * shownBytes, all / 8, all - all / 4));
    }

    /** Creates the call. Use this once. */
    public <Q, A> ClientCall<Q, A> newCall(
            Channel channel, MethodDescriptor<Q, A> method, CallOptions options) {
        Context previous = context.attach();
        try {
            return channel.newCall(
                    method.toBuilder()
                            .setResponseMarshaller(
                                    new ChargingMarshaller<>(method.getResponseMarshaller()))
                            .build(),
                    options.withStreamTracerFactory(new ByteCounter()));
        } finally {
            context.detach(previous);
        }
    }

    /** What the message that ended the call had taken by then; 0 if none has ended it. */
    public long refusedBytes() {
        return refusedBytes;
    }

    private boolean admit(long bytes, boolean isComplete) {
        if (refusedBytes > 0) {
            return false;
        }
        if (charge.admit(bytes, isComplete)) {
            return true;
        }
        refusedBytes = Math.max(bytes, 1);
        // Unlike the call itself, its context may be cancelled from any thread.
        var _ = context.cancel(Status.CANCELLED.asRuntimeException());
        return false;
    }

    /** gRPC collects a whole message before it passes it on, and only a tracer sees the parts. */
    private final class ByteCounter extends ClientStreamTracer.Factory {
        @Override
        public ClientStreamTracer newClientStreamTracer(
                ClientStreamTracer.StreamInfo info, Metadata headers) {
            return new ClientStreamTracer() {
                private long arrivedBytes;

                @Override
                public void inboundMessage(int number) {
                    arrivedBytes = 0;
                }

                @Override
                public void inboundWireSize(long bytes) {
                    arrivedBytes += bytes;
                    if (arrivedBytes > UNCHARGED_BYTES_MAX) {
                        var _ = admit(arrivedBytes, /* isComplete= */ false);
                    }
                }
            };
        }
    }

    private final class ChargingMarshaller<A> implements Marshaller<A> {
        private final Marshaller<A> plain;

        ChargingMarshaller(Marshaller<A> plain) {
            this.plain = plain;
        }

        @Override
        public InputStream stream(A response) {
            return plain.stream(response);
        }

        @Override
        public A parse(InputStream response) {
            try {
                long bytes = response.available();
                if (bytes > UNCHARGED_BYTES_MAX) {
                    bytes += (long) bytesPerItem * items(response);
                }
                if (!admit(bytes, /* isComplete= */ true)) {
                    throw Status.CANCELLED.asRuntimeException();
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return plain.parse(response);
        }

        /** Counts the list elements that decoding would create, and leaves the stream as it was. */
        private int items(InputStream response) throws IOException {
            if (!(plain instanceof PrototypeMarshaller<A> decoding
                    && decoding.getMessagePrototype() instanceof Message prototype
                    && response.markSupported())) {
                return 0;
            }
            response.mark(Integer.MAX_VALUE);
            int items =
                    RequestItems.count(
                            prototype.getDescriptorForType(),
                            CodedInputStream.newInstance(response));
            response.reset();
            return items;
        }
    }
}
