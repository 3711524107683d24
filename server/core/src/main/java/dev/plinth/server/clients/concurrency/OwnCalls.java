package dev.plinth.server.clients.concurrency;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.MessageLite;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.SingleRequest;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Calls the member's own services for the client of a lock or an election, with its credentials.
 * These calls have no event loop: their events are queued, and the thread that waits for a response
 * runs them.
 */
final class OwnCalls {
    /** The headers of the client's call that are passed on. */
    private static final List<String> FORWARDED = List.of("token", "authorization", "hasleader");

    /**
     * A kept key or value up to this size needs no charge of its own, because the charge for the
     * open call covers it.
     */
    private static final int KEPT_BYTES_FREE = 1 << 10;

    /**
     * A kept value is charged this many times: it is in the store's response, in its decoded form,
     * and in what is being sent.
     */
    private static final long KEPT_COPIES = 3;

    private final LocalServices services;
    private final CallQuota quota;
    private final SingleRequest received;

    /** The client's call of the lock or election service. */
    private final Call outer;

    private final Headers headers;
    private final Client client;
    private final BlockingQueue<Runnable> events = new LinkedBlockingQueue<>();

    /**
     * Whether the calls go on when their client has gone, and ignore its deadline. {@link
     * ContenderStore} sets this.
     */
    boolean isDetached;

    // Guarded by this object's lock.
    private long chargedBytes;
    private boolean hasEnded;

    OwnCalls(LocalServices services, SingleRequest request, CallQuota quota) {
        this.quota = quota;
        this.services = services;
        this.received = request;
        this.outer = request.call();
        this.headers = outer.headers().only(FORWARDED);
        this.client = Client.local(Client.of(outer).origin(), Client.certificateUser(outer));
        request.permit().whenClosed(this::ended);
    }

    private synchronized void ended() {
        hasEnded = true;
        if (chargedBytes > 0) {
            quota.release(chargedBytes);
        }
        // Wake the thread that waits in Open.next, so that it notices the end.
        events.add(() -> {});
    }

    /**
     * Charges a key or value that the client's call keeps in memory while it waits, either for the
     * store or for its client to read. This replaces the previous charge. Throws if the quota has
     * no room.
     */
    synchronized void chargeKept(int bytes) throws StatusException {
        long more = (bytes <= KEPT_BYTES_FREE ? 0 : KEPT_COPIES * bytes) - chargedBytes;
        if (hasEnded || more == 0) {
            return;
        }
        try {
            if (more > 0) {
                quota.charge(more, /* isExempt= */ false);
            } else {
                quota.release(-more);
            }
        } catch (RefusedException refused) {
            throw ErrorMapping.status(refused).asException();
        }
        chargedBytes += more;
    }

    /** Whether the client has cancelled its call, or its deadline has passed. */
    boolean isCallerGone() {
        return outer.isCancelled() || outer.nanosLeft() <= 0;
    }

    /** Makes a unary call, and blocks until its response has arrived. */
    <R> R call(MethodDescriptor<?, R> method, MessageLite request) throws StatusException {
        try (Open open = open(method, request)) {
            open.call.halfClose();
            EncodedResponse response = requireNonNull(open.next());
            try {
                return method.parseResponse(new ByteArrayInputStream(response.toByteArray()));
            } finally {
                response.release();
            }
        } catch (IOException e) {
            throw Status.INTERNAL.withDescription(e.getMessage()).asException();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw Status.CANCELLED.asException();
        }
    }

    /** Starts a call with its first request. */
    Open open(MethodDescriptor<?, ?> method, MessageLite request) throws StatusException {
        checkCaller();
        Open open = new Open(method);
        open.call.sendRequest(request);
        return open;
    }

    private void checkCaller() throws StatusException {
        if (!isDetached && isCallerGone()) {
            throw Status.CANCELLED.asException();
        }
    }

    /** A call whose responses are read one by one. */
    final class Open implements LocalCall.Caller, AutoCloseable {
        private final LocalCall call;
        private @Nullable EncodedResponse unread;
        private @Nullable Status end;
        private boolean hasRead;
        private boolean isClosed;

        private Open(MethodDescriptor<?, ?> method) {
            long nanos = isDetached ? Long.MAX_VALUE : outer.nanosLeft();
            Deadline deadline =
                    nanos == Long.MAX_VALUE ? null : Deadline.after(nanos, TimeUnit.NANOSECONDS);
            call = services.call(method, headers, client, deadline, events::add, this);
        }

        /** Waits for a response; null if the call has ended with success. */
        @Nullable EncodedResponse next() throws StatusException, InterruptedException {
            // The first response comes unasked. Each further one must be requested.
            if (hasRead) {
                call.readResponse();
            }
            hasRead = true;
            // For a unary method, also wait for the call's end. Otherwise, close() would cancel a
            // call that has succeeded.
            boolean awaitsEnd = call.method().getType().serverSendsOneMessage();
            while (end == null && (unread == null || awaitsEnd)) {
                checkCaller();
                events.take().run();
            }
            EncodedResponse response = unread;
            unread = null;
            if (response == null && end != null && !end.isOk()) {
                throw end.asException();
            }
            return response;
        }

        @Override
        public void response(EncodedResponse response) {
            unread = response;
        }

        @Override
        public void closed(Status status) {
            end = status;
        }

        @Override
        public void close() {
            call.cancel();
            if (!isClosed) {
                isClosed = true;
                // A queue may still have this call. Keep the client's call charged for that long.
                call.passPinsTo(received.permit());
            }
            if (unread != null) {
                unread.release();
            }
        }
    }
}
