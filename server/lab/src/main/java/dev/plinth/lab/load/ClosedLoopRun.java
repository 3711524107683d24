package dev.plinth.lab.load;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * One run of a {@link ClosedLoop}: its clients and their results. Only the event loop uses it,
 * except for the constructor and {@link #await}.
 */
final class ClosedLoopRun {
    private static final long HIGHEST_LATENCY_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final Status NO_RESPONSE =
            Status.INTERNAL.withDescription("the call ended without an answer");
    private static final Status EXPIRED = Status.NOT_FOUND.withDescription("the lease has expired");

    private final int clients;
    private final long total;
    private final long limitNanos;
    private final Histogram latencies = new Histogram(HIGHEST_LATENCY_NANOS, 3);
    private final CountDownLatch busyClients;
    private final long start = System.nanoTime();
    private long sent;
    private long failures;
    private String firstError = "";

    /** A run that sends no more after {@code total} requests, or after {@code limitNanos}. */
    ClosedLoopRun(int clients, long total, long limitNanos) {
        this.clients = clients;
        this.total = total;
        this.limitNanos = limitNanos;
        busyClients = new CountDownLatch(clients);
    }

    int clients() {
        return clients;
    }

    /** Starts a client that makes a call for each request. Requests are numbered from 0. */
    void startCaller(
            LoadConnection connection,
            MethodDescriptor<?, ?> method,
            LongFunction<MessageLite> requests) {
        new Caller(connection, method, requests).next();
    }

    /** Starts a client that renews a lease over and over, on one stream. */
    void startRenewer(LoadConnection connection, MessageLite renewal) {
        new Renewer(connection, renewal).next();
    }

    /**
     * Waits for the last response.
     *
     * @throws IOException with the first error if every call failed
     */
    ClosedLoop.Outcome await() throws IOException, InterruptedException {
        busyClients.await();
        long elapsed = System.nanoTime() - start;
        if (latencies.getTotalCount() == 0) {
            throw new IOException("every call failed: " + firstError);
        }
        return new ClosedLoop.Outcome(latencies, elapsed, failures, firstError);
    }

    private abstract class Client implements LoadStream.Listener {
        private long sentAt;

        abstract void send(long number);

        /** Sends the next request. Returns false if the run is over. */
        final boolean next() {
            sentAt = System.nanoTime();
            if (sent == total || (sent >= clients && sentAt - start > limitNanos)) {
                busyClients.countDown();
                return false;
            }
            send(sent++);
            return true;
        }

        final void count(Status status) {
            if (status.isOk()) {
                latencies.recordValue(Math.min(System.nanoTime() - sentAt, HIGHEST_LATENCY_NANOS));
            } else if (failures++ == 0) {
                firstError = HeaderCodec.text(status);
            }
        }
    }

    private final class Caller extends Client {
        private final LoadConnection connection;
        private final MethodDescriptor<?, ?> method;
        private final LongFunction<MessageLite> requests;
        private boolean hasResponse;

        Caller(
                LoadConnection connection,
                MethodDescriptor<?, ?> method,
                LongFunction<MessageLite> requests) {
            this.connection = connection;
            this.method = method;
            this.requests = requests;
        }

        @Override
        void send(long number) {
            hasResponse = false;
            connection.call(method, requests.apply(number), this);
        }

        @Override
        public void data(ByteBuf bytes) {
            hasResponse = true;
        }

        @Override
        public void ended(Status status) {
            count(status.isOk() && !hasResponse ? NO_RESPONSE : status);
            next();
        }
    }

    private final class Renewer extends Client {
        private final LoadConnection connection;
        private final MessageLite request;
        private LoadMessageReader responses = new LoadMessageReader(this::answered);

        /** Null while no renewal waits for its response. */
        private @Nullable LoadStream stream;

        Renewer(LoadConnection connection, MessageLite request) {
            this.connection = connection;
            this.request = request;
        }

        @Override
        void send(long number) {
            if (stream == null) {
                stream = new LoadStream(connection, Workload.LEASE_KEEP_ALIVE.method(), this);
            }
            stream.send(request);
        }

        @Override
        public void data(ByteBuf bytes) throws IOException {
            responses.add(bytes);
        }

        private void answered(ByteBuf message) throws IOException {
            LoadStream current = stream;
            if (current == null) {
                throw new IOException("more answers than renewals");
            }
            // A server reports a missing lease in the response, not as an error.
            long ttl = LeaseKeepAliveResponse.parseFrom(message.nioBuffer()).getTTL();
            count(ttl > 0 ? Status.OK : EXPIRED);
            if (!next()) {
                current.finish();
                stream = null;
            }
        }

        @Override
        public void ended(Status status) {
            if (stream != null) {
                stream = null;
                responses = new LoadMessageReader(this::answered);
                count(status.isOk() ? NO_RESPONSE : status);
                next();
            }
        }
    }
}
