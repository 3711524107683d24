package dev.plinth.proxy;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Message;
import dev.plinth.server.clients.encoding.RequestItems;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientStreamTracer;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.Marshaller;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;

/**
 * Charges a member's response to the client's {@link ResponseCharge}: its bytes while they arrive,
 * and its objects before it is decoded. The streams of watches and renewals serve many clients, and
 * are left out.
 */
final class ResponseChargeInterceptor implements ClientInterceptor {
    /** A key-value pair is decoded, and copied without its namespace. */
    private static final int BYTES_PER_ITEM = 2 * RequestItems.DECODED_BYTES;

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(
            MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        ResponseCharge charge = ResponseCharge.CURRENT.get();
        if (charge == null || !method.getType().clientSendsOneMessage()) {
            return next.newCall(method, options);
        }
        ClientCall<Q, A> call =
                next.newCall(
                        method.toBuilder()
                                .setResponseMarshaller(
                                        new ChargingMarshaller<>(
                                                method.getResponseMarshaller(), charge))
                                .build(),
                        options.withStreamTracerFactory(new ArrivalCounter(charge)));
        return new SimpleForwardingClientCall<>(call) {
            @Override
            public void request(int messages) {
                // A relay asks for a further response when the client has taken the last one.
                charge.release();
                super.request(messages);
            }
        };
    }

    /** gRPC collects a whole message before it passes it on, and only a tracer sees the parts. */
    private static final class ArrivalCounter extends ClientStreamTracer.Factory {
        private final ResponseCharge charge;

        ArrivalCounter(ResponseCharge charge) {
            this.charge = charge;
        }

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
                    var _ = charge.tryGrowTo(arrivedBytes);
                }
            };
        }
    }

    private record ChargingMarshaller<A>(Marshaller<A> plain, ResponseCharge charge)
            implements Marshaller<A> {
        @Override
        public InputStream stream(A response) {
            return plain.stream(response);
        }

        @Override
        public A parse(InputStream response) {
            try {
                int bytes = response.available();
                if (bytes > ResponseCharge.UNCHARGED_BYTES_MAX
                        && !charge.tryGrowTo(bytes + (long) BYTES_PER_ITEM * items(response))) {
                    // The client has its error already.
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
