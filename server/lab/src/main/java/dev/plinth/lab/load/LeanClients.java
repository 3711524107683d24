package dev.plinth.lab.load;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.tools.load.LoadRun;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The logical clients of a {@link ClosedLoop}, each of which makes one call after the other. They
 * are <em>lean</em> because they call through a {@link LoadConnection}, which needs less CPU time
 * than grpc-java. They report each outcome to their {@link LoadRun}. Only the event loop of their
 * connection runs them.
 */
final class LeanClients {
    private static final Status NO_RESPONSE =
            Status.INTERNAL.withDescription("the call ended without a response");
    private static final Status EXPIRED = Status.NOT_FOUND.withDescription("the lease has expired");

    private LeanClients() {}

    abstract static class LeanClient extends LoadRun.Client implements LoadStream.Listener {
        final LoadConnection connection;

        LeanClient(LoadRun run, LoadConnection connection) {
            super(run, connection.eventLoop());
            this.connection = connection;
        }

        /** Records the outcome of a call, after which this client makes its next one. */
        final void recordOutcome(Status status) {
            if (status.isOk()) {
                succeeded(/* kind= */ 0, now());
            } else {
                failed(/* kind= */ 0, LoadHeaderCodec.text(status));
            }
        }
    }

    /** Makes one unary call after the other. */
    static final class Caller extends LeanClient {
        private final MethodDescriptor<?, ?> method;
        private final LongFunction<MessageLite> requests;
        private boolean hasResponse;

        Caller(
                LoadRun run,
                LoadConnection connection,
                MethodDescriptor<?, ?> method,
                LongFunction<MessageLite> requests) {
            super(run, connection);
            this.method = method;
            this.requests = requests;
        }

        @Override
        protected void send(long number) {
            hasResponse = false;
            connection.call(method, requests.apply(number), this);
        }

        @Override
        public void onData(ByteBuf bytes) {
            hasResponse = true;
        }

        @Override
        public void onEnd(Status status) {
            recordOutcome(status.isOk() && !hasResponse ? NO_RESPONSE : status);
        }
    }

    /** Renews a lease over and over, on one stream. */
    static final class Renewer extends LeanClient {
        private final MessageLite request;
        private LoadMessageReader responses = new LoadMessageReader(this::onResponse);
        private @Nullable LoadStream stream;
        private boolean awaitsResponse;

        Renewer(LoadRun run, LoadConnection connection, MessageLite request) {
            super(run, connection);
            this.request = request;
        }

        @Override
        protected void send(long number) {
            if (stream == null) {
                stream = new LoadStream(connection, Workload.LEASE_KEEP_ALIVE.method(), this);
            }
            awaitsResponse = true;
            stream.send(request);
        }

        @Override
        public void onData(ByteBuf bytes) throws IOException {
            responses.add(bytes);
        }

        private void onResponse(ByteBuf message) throws IOException {
            if (!awaitsResponse) {
                throw new IOException("more responses than renewals");
            }
            // A server reports a missing lease in the response, not as an error.
            long ttl = LeaseKeepAliveResponse.parseFrom(message.nioBuffer()).getTTL();
            awaitsResponse = false;
            recordOutcome(ttl > 0 ? Status.OK : EXPIRED);
        }

        @Override
        protected void onFinished() {
            if (stream != null) {
                stream.halfClose();
            }
        }

        @Override
        public void onEnd(Status status) {
            stream = null;
            responses = new LoadMessageReader(this::onResponse);
            if (awaitsResponse) {
                awaitsResponse = false;
                recordOutcome(status.isOk() ? NO_RESPONSE : status);
            }
        }
    }
}
