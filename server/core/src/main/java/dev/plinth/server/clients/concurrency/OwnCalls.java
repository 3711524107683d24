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
 * Makes the <em>inner</em> calls to this member's own services that a lock or an election needs.
 * They use the credentials of the <em>outer</em> call, which the client has made. Inner calls have
 * no event loop: their events are queued, and the thread that waits for a response runs them.
 */
final class OwnCalls {
    /** The headers of the client's call that are passed on. */
    private static final List<String> FORWARDED = List.of("token", "authorization", "hasleader");

    /**
     * While it waits, the outer call may keep a key or value in memory. Up to this size, that is
     * not charged to the quota, because the call's own charge covers it.
     */
    private static final int UNCHARGED_BYTES_MAX = 1 << 10;

    /**
     * A kept value is charged this many times: it is in the store's response, in its decoded form,
     * and in what is being sent.
     */
    private static final long KEPT_COPIES = 3;

    private final LocalServices services;
    private final CallQuota quota;
    private final SingleRequest outerRequest;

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

    /** Whether the calls delete the client's key. {@link ContenderStore} sets this. */
    boolean isCleaningUp;

    // Guarded by this object's lock.
    private long chargedBytes;
    private boolean hasEnded;

    OwnCalls(LocalServices services, SingleRequest request, CallQuota quota) {
        this.quota = quota;
        this.services = services;
        this.outerRequest = request;
        this.outer = request.call();
        this.headers = outer.headers().only(FORWARDED);
        this.client = Client.local(Client.of(outer).origin(), Client.certificateUser(outer));
        request.permit().whenClosed(this::onOuterCallEnded);
    }

    private synchronized void onOuterCallEnded() {
        hasEnded = true;
        if (chargedBytes > 0) {
            quota.release(chargedBytes);
        }
        // Wake the thread that waits in InnerCall.next, so that it notices the end.
        events.add(() -> {});
    }

    /**
     * Charges a key or value that the client's call keeps in memory while it waits, either for the
     * store or for its client to read. This replaces the previous charge. Throws if the quota has
     * no room.
     */
    synchronized void chargeKept(int bytes) throws StatusException {
        long extraBytes = (bytes <= UNCHARGED_BYTES_MAX ? 0 : KEPT_COPIES * bytes) - chargedBytes;
        if (hasEnded || extraBytes == 0) {
            return;
        }
        try {
            if (extraBytes > 0) {
                quota.charge(extraBytes, /* isExempt= */ false);
            } else {
                quota.release(-extraBytes);
            }
        } catch (RefusedException refused) {
            throw ErrorMapping.status(refused).asException();
        }
        chargedBytes += extraBytes;
    }

    /** Whether the client has cancelled its call, or its deadline has passed. */
    boolean isCallerGone() {
        return outer.isCancelled() || outer.nanosLeft() <= 0;
    }

    /** Makes a unary call, and blocks until its response has arrived. */
    <R> R call(MethodDescriptor<?, R> method, MessageLite request) throws StatusException {
        try (InnerCall inner = open(method, request)) {
            inner.call.halfClose();
            EncodedResponse response = requireNonNull(inner.next());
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
    InnerCall open(MethodDescriptor<?, ?> method, MessageLite request) throws StatusException {
        checkCaller();
        InnerCall inner = new InnerCall(method);
        if (isCleaningUp) {
            inner.call.markAsCleanup();
        }
        inner.call.sendRequest(request);
        return inner;
    }

    private void checkCaller() throws StatusException {
        if (!isDetached && isCallerGone()) {
            throw Status.CANCELLED.asException();
        }
    }

    /** A call whose responses are read one by one. */
    final class InnerCall implements LocalCall.Caller, AutoCloseable {
        private final LocalCall call;
        private @Nullable EncodedResponse unread;
        private @Nullable Status finalStatus;
        private boolean hasRead;
        private boolean isClosed;

        private InnerCall(MethodDescriptor<?, ?> method) {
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
            while (finalStatus == null && (unread == null || awaitsEnd)) {
                checkCaller();
                events.take().run();
            }
            EncodedResponse response = unread;
            unread = null;
            if (response == null && finalStatus != null && !finalStatus.isOk()) {
                throw finalStatus.asException();
            }
            return response;
        }

        @Override
        public void response(EncodedResponse response) {
            unread = response;
        }

        @Override
        public void closed(Status status) {
            finalStatus = status;
        }

        @Override
        public void close() {
            call.cancel();
            if (!isClosed) {
                isClosed = true;
                // A queue may still hold ("pin") this inner call. The outer call's memory stays
                // charged until the queue drops it.
                call.passPinsTo(outerRequest.permit());
            }
            if (unread != null) {
                unread.release();
            }
        }
    }
}
