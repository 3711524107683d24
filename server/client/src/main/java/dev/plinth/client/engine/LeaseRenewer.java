package dev.plinth.client.engine;

import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.server.error.EtcdError;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Renews many leases over one stream. Each lease is renewed when a third of its time to live has
 * passed. While there are leases, one virtual thread sends the renewals and checks the deadlines.
 * If the stream breaks, the thread opens new ones until it succeeds, so renewals survive the loss
 * of servers and leaders.
 *
 * <p>A lease counts as lost if no renewal <em>sent</em> within the last time to live was answered.
 * The server cannot have expired the lease before that.
 */
public final class LeaseRenewer {
    private static final long SECOND = 1_000_000_000L;
    private static final long REOPEN_NANOS = SECOND / 2;

    /** After this time without a response, a renewal is sent again. */
    private static final long RESEND_NANOS = SECOND;

    /** After this time without a response, the renewer tries another server. */
    private static final long RESPONSE_TIMEOUT_NANOS = 3 * SECOND;

    private static final int RENEWALS_PER_TTL = 3;
    private static final Status CLOSED = Status.CANCELLED;

    /** A lease to renew. All times are readings of the clock. */
    private static final class TrackedLease {
        final List<LeaseListener> listeners = new ArrayList<>();

        /** When to send the next renewal. */
        long dueAt;

        /** When the lease counts as lost, unless a response arrives before. */
        long lostAt;

        /**
         * The times at which the unanswered requests were sent on the current stream, the oldest
         * first. The server responds to them in this order.
         */
        final Deque<Long> sentAt = new ArrayDeque<>(1);

        TrackedLease(long now, long firstResponseTimeoutNanos) {
            this.dueAt = now;
            this.lostAt = now + firstResponseTimeoutNanos;
        }
    }

    private final RpcClient rpc;
    private final OutgoingHeaders headers;
    private final Predicate<Status> isRefusal;
    private final Executor executor;
    private final LongSupplier clock;

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();

    private final Map<Long, TrackedLease> renewals = new HashMap<>();
    private @Nullable Stream stream;
    private boolean isOpening;
    private boolean isRunning;
    private boolean isClosed;

    /** When to open the next stream if there is none. */
    private long nextOpenAt;

    /**
     * Creates a renewer, which opens a stream when the first lease needs it.
     *
     * @param isRefusal tells from the status of a broken stream whether the server has rejected a
     *     renewal; that lease then counts as lost
     * @param executor runs the thread that renews, and calls {@link LeaseListener#lost}
     * @param clock in nanoseconds
     */
    public LeaseRenewer(
            RpcClient rpc,
            OutgoingHeaders headers,
            Predicate<Status> isRefusal,
            Executor executor,
            LongSupplier clock) {
        this.rpc = rpc;
        this.headers = headers;
        this.isRefusal = isRefusal;
        this.executor = executor;
        this.clock = clock;
    }

    /**
     * Starts renewing a lease immediately.
     *
     * @param firstResponseTimeoutNanos time limit for the first response
     */
    public void startRenewing(long lease, long firstResponseTimeoutNanos, LeaseListener listener) {
        lock.lock();
        try {
            if (isClosed) {
                listener.lost(CLOSED);
                return;
            }
            long now = clock.getAsLong();
            renewals.computeIfAbsent(lease, _ -> new TrackedLease(now, firstResponseTimeoutNanos))
                    .listeners
                    .add(listener);
            if (!isRunning) {
                isRunning = true;
                executor.execute(this::run);
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Stops renewing a lease for this listener. The renewer reports no more renewals to it, but may
     * still report a loss that it has already noticed.
     */
    public void stopRenewing(long lease, LeaseListener listener) {
        lock.lock();
        try {
            TrackedLease renewal = renewals.get(lease);
            if (renewal != null
                    && renewal.listeners.remove(listener)
                    && renewal.listeners.isEmpty()) {
                renewals.remove(lease);
                changed.signalAll();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Stops all renewals. All leases count as lost. */
    public void close() {
        lock.lock();
        try {
            isClosed = true;
            reportAllLost(CLOSED);
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void run() {
        lock.lock();
        try {
            nextOpenAt = clock.getAsLong();
            while (!renewals.isEmpty()) {
                long wakeAt = doDueWork(clock.getAsLong());
                long nanos = wakeAt - clock.getAsLong();
                if (nanos > 0) {
                    var _ = changed.awaitNanos(nanos);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            reportAllLost(CLOSED);
        } finally {
            isRunning = false;
            Stream currentStream = stream;
            stream = null;
            if (currentStream != null) {
                currentStream.call.cancel("no more leases to renew", /* cause= */ null);
            }
            lock.unlock();
        }
    }

    /**
     * Sends due renewals, gives up lost leases and opens the stream if needed.
     *
     * @return when to run again if nothing changes before
     */
    private long doDueWork(long now) {
        Stream currentStream = stream;
        if (currentStream != null && currentStream.isSilent(now)) {
            // The server or the network hangs. TCP would take much longer to notice.
            abandon(currentStream, now);
            currentStream = null;
        }
        if (currentStream == null && !isOpening && now - nextOpenAt >= 0) {
            openStream(now);
        }
        long wakeAt = currentStream == null && !isOpening ? nextOpenAt : now + SECOND;
        for (Iterator<Map.Entry<Long, TrackedLease>> all = renewals.entrySet().iterator();
                all.hasNext(); ) {
            Map.Entry<Long, TrackedLease> entry = all.next();
            TrackedLease renewal = entry.getValue();
            if (now - renewal.lostAt >= 0) {
                all.remove();
                reportLoss(renewal, Status.DEADLINE_EXCEEDED);
                continue;
            }
            if (currentStream != null && now - renewal.dueAt >= 0) {
                currentStream.call.sendMessage(
                        LeaseKeepAliveRequest.newBuilder().setID(entry.getKey()).build());
                currentStream.sent(entry.getKey(), now);
                renewal.sentAt.add(now);
                renewal.dueAt = now + RESEND_NANOS;
            }
            if (currentStream != null && renewal.dueAt - wakeAt < 0) {
                wakeAt = renewal.dueAt;
            }
            if (renewal.lostAt - wakeAt < 0) {
                wakeAt = renewal.lostAt;
            }
        }
        return wakeAt;
    }

    /**
     * Tells the listeners that the lease is lost. They run on the executor, without the lock,
     * because they may take long.
     */
    private void reportLoss(TrackedLease renewal, Status why) {
        List<LeaseListener> listeners = List.copyOf(renewal.listeners);
        executor.execute(() -> listeners.forEach(listener -> listener.lost(why)));
    }

    private void reportAllLost(Status why) {
        renewals.values().forEach(renewal -> reportLoss(renewal, why));
        renewals.clear();
    }

    /**
     * Gets an authentication token in the background, and then opens a stream. If getting the token
     * fails, the next attempt is at {@link #nextOpenAt}.
     */
    private void openStream(long now) {
        isOpening = true;
        nextOpenAt = now + REOPEN_NANOS;
        var _ =
                rpc.streamToken(/* nanosMax= */ RESPONSE_TIMEOUT_NANOS)
                        .whenCompleteAsync(
                                (token, _) -> {
                                    lock.lock();
                                    try {
                                        isOpening = false;
                                        if (token != null && isRunning) {
                                            stream = new Stream(token);
                                        }
                                        changed.signalAll();
                                    } finally {
                                        lock.unlock();
                                    }
                                },
                                executor);
    }

    private void handleResponse(Stream from, LeaseKeepAliveResponse response) {
        lock.lock();
        try {
            from.responded(response.getID(), clock.getAsLong());
            TrackedLease renewal = renewals.get(response.getID());
            if (from != stream || renewal == null) {
                return;
            }
            Long sentAt = renewal.sentAt.poll();
            if (sentAt == null) {
                // The request is from before this lease's renewal was stopped and started again.
                return;
            }
            // The server returns 0 if there is no such lease.
            if (response.getTTL() <= 0) {
                renewals.remove(response.getID());
                reportLoss(renewal, EtcdError.LEASE_NOT_FOUND.status());
            } else {
                long ttlNanos = response.getTTL() * SECOND;
                renewal.lostAt = sentAt + ttlNanos;
                renewal.dueAt = sentAt + ttlNanos / RENEWALS_PER_TTL;
                renewal.listeners.forEach(listener -> listener.renewed(response));
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void handleStreamEnd(Stream from, Status status) {
        lock.lock();
        try {
            if (from != stream) {
                return;
            }
            boolean hasLostLeader =
                    headers.requiresLeader()
                            && EtcdError.of(status.getDescription()) == EtcdError.NO_LEADER;
            if (hasLostLeader) {
                reportAllLost(status);
            } else if (isRefusal.test(status)
                    && !rpc.mayAuthenticateAgain(status.getDescription(), headers)) {
                // The server responds in order, so it has refused the oldest unanswered request.
                reportRefused(from.pending.peek(), status);
            }
            abandon(from, clock.getAsLong() + REOPEN_NANOS);
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Gives up a stream. At {@code reopenAt}, another one is opened and all leases are renewed. */
    private void abandon(Stream old, long reopenAt) {
        stream = null;
        old.call.cancel("continues on another stream", /* cause= */ null);
        nextOpenAt = reopenAt;
        for (TrackedLease renewal : renewals.values()) {
            renewal.dueAt = reopenAt;
            renewal.sentAt.clear();
        }
    }

    /**
     * Gives up the lease that the server has refused to renew. The others continue on a new stream.
     *
     * @param lease null if the server has refused the stream itself, which concerns all leases
     */
    private void reportRefused(@Nullable Long lease, Status why) {
        if (lease == null) {
            reportAllLost(why);
            return;
        }
        TrackedLease refused = renewals.remove(lease);
        if (refused != null) {
            reportLoss(refused, why);
        }
    }

    /** One stream to one server. Only the renewer's thread sends on it. */
    private final class Stream extends ClientCall.Listener<LeaseKeepAliveResponse> {
        /**
         * The leases of the unanswered requests. A server responds to them in this order, but a
         * gRPC proxy may respond to several requests for one lease at once.
         */
        private final Deque<Long> pending = new ArrayDeque<>();

        /** When the stream began to wait for its next response. */
        private long silentSince;

        private final ClientCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call;

        Stream(String token) {
            call = rpc.openStream(LeaseGrpc.getLeaseKeepAliveMethod(), headers, token, this);
            call.request(1);
        }

        void sent(long lease, long now) {
            if (pending.isEmpty()) {
                silentSince = now;
            }
            pending.add(lease);
        }

        void responded(long lease, long now) {
            var _ = pending.removeFirstOccurrence(lease);
            silentSince = now;
        }

        boolean isSilent(long now) {
            return !pending.isEmpty() && now - silentSince >= RESPONSE_TIMEOUT_NANOS;
        }

        @Override
        public void onMessage(LeaseKeepAliveResponse message) {
            handleResponse(this, message);
            call.request(1);
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            handleStreamEnd(this, RpcClient.brokenConnectionAsUnavailable(status));
        }
    }
}
