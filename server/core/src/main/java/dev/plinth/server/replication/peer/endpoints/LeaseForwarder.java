package dev.plinth.server.replication.peer.endpoints;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.leasepb.LeaseInternalRequest;
import dev.plinth.api.leasepb.LeaseInternalResponse;
import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.HttpHeaderNames;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends lease requests to the current leader: directly if this member is the leader, otherwise over
 * the network. Failed attempts are repeated after a pause until the request timeout, because the
 * leader may change.
 *
 * <p>Each request in flight needs a connection, and a handshake holds up the event loop that
 * carries raft messages. So the number of requests in flight is limited, and the others wait. Each
 * kind of request has its own limit for each leader. So renewals are not held up by time-to-live
 * requests, or by requests to a dead leader.
 */
public final class LeaseForwarder implements LeaseCalls {
    /**
     * etcd's error text when a member is not the leader, and so does not know a lease's remaining
     * time.
     */
    static final String NOT_PRIMARY = "not a primary lessor";

    private static final long ATTEMPT_NANOS_MAX = 2_000_000_000L;
    private static final long PAUSE_NANOS = 50_000_000L;
    private static final int RESPONSE_BYTES_MAX = 100 << 20;

    /**
     * After this time, a renewal is overdue, and gives its slot in the {@link InFlightLimiter} to
     * the next one. The leader answers the renewal of an expired lease only once the lease is
     * revoked, so a mass expiry could otherwise block the renewals of healthy leases. If the
     * limiter does not take the slot back, the renewal offers it again at this interval.
     */
    private static final long OVERDUE_NANOS = 250_000_000L;

    private enum Kind {
        /**
         * Renews a lease. The limit is enough for 5,000 renewals per second with a round trip of 50
         * ms.
         */
        RENEWAL("/leases", /* inFlightMax= */ 256, /* overdueMax= */ 1024),
        /** Asks for a lease's remaining time, without its keys. */
        TIME("/leases/internal", /* inFlightMax= */ 64, /* overdueMax= */ 0),
        /**
         * Asks for a lease's keys. Only a few may be in flight, because the leader's memory budget
         * does not count these responses.
         */
        KEYS("/leases/internal", /* inFlightMax= */ 4, /* overdueMax= */ 0);

        final String path;
        final int inFlightMax;

        /** How many overdue calls may be in flight in addition to {@code inFlightMax}. */
        final int overdueMax;

        Kind(String path, int inFlightMax, int overdueMax) {
            this.path = path;
            this.inFlightMax = inFlightMax;
            this.overdueMax = overdueMax;
        }
    }

    private record LimiterKey(long leaderId, Kind kind) {}

    private record Target(long leaderId, PeerUrl url) {}

    /** Decodes the body of a response. */
    private interface Reader<T> {
        T read(byte[] body) throws InvalidProtocolBufferException;
    }

    private final LocalMember member;
    private final LeaseCalls localLeases;
    private final PeerDialer dialer;
    private final PeerHttp http;
    private final long timeoutNanos;
    private final Clock clock;
    private final Executor decodeExecutor;
    private final Map<LimiterKey, InFlightLimiter> limiters = new ConcurrentHashMap<>();

    /**
     * @param localLeases serves the requests while this member is the leader
     * @param decodeExecutor the threads that decode lists of keys
     */
    public LeaseForwarder(
            LocalMember member,
            LeaseCalls localLeases,
            PeerDialer dialer,
            Executor decodeExecutor,
            long timeoutNanos,
            Clock clock) {
        this.decodeExecutor = decodeExecutor;
        this.member = member;
        this.localLeases = localLeases;
        this.dialer = dialer;
        this.http = PeerHttp.keepingConnections(dialer);
        this.timeoutNanos = timeoutNanos;
        this.clock = clock;
    }

    @Override
    public CompletionStage<Long> renew(long id) {
        byte[] request = LeaseKeepAliveRequest.newBuilder().setID(id).build().toByteArray();
        return new Call<Long>(
                        Kind.RENEWAL,
                        request,
                        () -> localLeases.renew(id),
                        body -> LeaseKeepAliveResponse.parseFrom(body).getTTL())
                .start();
    }

    @Override
    public CompletionStage<LeaseTimeToLive> timeToLive(long id, boolean withKeys) {
        byte[] request =
                LeaseInternalRequest.newBuilder()
                        .setLeaseTimeToLiveRequest(
                                LeaseTimeToLiveRequest.newBuilder().setID(id).setKeys(withKeys))
                        .build()
                        .toByteArray();
        return new Call<LeaseTimeToLive>(
                        withKeys ? Kind.KEYS : Kind.TIME,
                        request,
                        () -> localLeases.timeToLive(id, withKeys),
                        LeaseForwarder::parseTimeToLive)
                .start();
    }

    private static LeaseTimeToLive parseTimeToLive(byte[] body)
            throws InvalidProtocolBufferException {
        LeaseTimeToLiveResponse found =
                LeaseInternalResponse.parseFrom(body).getLeaseTimeToLiveResponse();
        return new LeaseTimeToLive(
                found.getGrantedTTL(),
                found.getTTL(),
                found.getKeysList().stream().map(ByteString::toByteArray).toList());
    }

    /** A single request with all its attempts. */
    private final class Call<T> implements InFlightLimiter.Waiter {
        private final Kind kind;
        private final byte[] request;
        private final Supplier<CompletionStage<T>> localCall;
        private final Reader<T> reader;
        private final long deadlineNanos = clock.monotonicNanos() + timeoutNanos;
        private final CompletableFuture<T> result = new CompletableFuture<>();
        private int attempts;
        private @Nullable Target target;

        Call(Kind kind, byte[] request, Supplier<CompletionStage<T>> localCall, Reader<T> reader) {
            this.kind = kind;
            this.request = request;
            this.localCall = localCall;
            this.reader = reader;
        }

        CompletionStage<T> start() {
            attempt();
            return result;
        }

        private void attempt() {
            if (result.isDone()) {
                return;
            }
            long leaderId = member.leaderId();
            if (leaderId == member.memberId()) {
                var _ = localCall.get().whenComplete(this::onLocalAttemptDone);
                return;
            }
            List<String> urls = urls(leaderId);
            if (urls.isEmpty()) {
                retryOrTimeOut();
                return;
            }
            target = new Target(leaderId, PeerUrl.of(urls.get(attempts++ % urls.size())));
            InFlightLimiter limiter =
                    limiters.computeIfAbsent(
                            new LimiterKey(leaderId, kind),
                            key ->
                                    new InFlightLimiter(
                                            key.kind().inFlightMax, key.kind().overdueMax));
            long left = Math.max(1, deadlineNanos - clock.monotonicNanos());
            if (limiter.acquireOrEnqueue(this)) {
                // One attempt gets only part of the time, because a paused leader does not respond,
                // and there may already be another one.
                send(limiter, Math.min(left, ATTEMPT_NANOS_MAX));
                return;
            }
            // The call now waits until the limiter calls admitted(), or until its deadline.
            var deadline = dialer.nextLoop().schedule(this::timeOut, left, TimeUnit.NANOSECONDS);
            var _ =
                    result.whenComplete((_, _) -> {
                        deadline.cancel(/* mayInterruptIfRunning= */ false);
                        limiter.cancelWait(this);
                    });
        }

        @Override
        public void admitted(InFlightLimiter limiter) {
            dialer.nextLoop().execute(() -> sendAfterWait(limiter));
        }

        private void sendAfterWait(InFlightLimiter limiter) {
            if (result.isDone() || member.leaderId() != target().leaderId()) {
                limiter.release();
                attempt();
            } else {
                // The attempt gets the full time, even beyond the deadline. With only the time that
                // is left, all attempts from a long queue would time out, and each timeout closes a
                // connection.
                send(limiter, ATTEMPT_NANOS_MAX);
            }
        }

        private Target target() {
            return Objects.requireNonNull(target);
        }

        private void send(InFlightLimiter limiter, long limitNanos) {
            InFlightLimiter.Slot slot = limiter.new Slot();
            Future<?> overdueTimer =
                    kind.overdueMax == 0
                            ? null
                            : dialer.nextLoop()
                                    .scheduleWithFixedDelay(
                                            slot::tryReleaseAsOverdue,
                                            OVERDUE_NANOS,
                                            OVERDUE_NANOS,
                                            TimeUnit.NANOSECONDS);
            var _ =
                    http.post(
                                    target().url(),
                                    kind.path,
                                    Unpooled.wrappedBuffer(request),
                                    headers ->
                                            headers.set(
                                                    HttpHeaderNames.CONTENT_TYPE,
                                                    "application/protobuf"),
                                    limitNanos,
                                    this::timeoutExtensionNanos,
                                    RESPONSE_BYTES_MAX)
                            .whenComplete((response, _) -> {
                                if (overdueTimer != null) {
                                    overdueTimer.cancel(/* mayInterruptIfRunning= */ false);
                                }
                                if (response != null) {
                                    slot.onAnswered();
                                }
                                onRemoteAttemptDone(slot, response);
                            });
        }

        /**
         * How much longer an attempt may wait after its timeout. A leader may just be far away, so
         * the attempt goes on while there is no other leader or URL to try.
         */
        private long timeoutExtensionNanos() {
            long leaderId = member.leaderId();
            boolean hasOtherWay =
                    (leaderId != 0 && leaderId != target().leaderId()) || urls(leaderId).size() > 1;
            long left = deadlineNanos - clock.monotonicNanos();
            return hasOtherWay ? 0 : Math.min(left, OVERDUE_NANOS);
        }

        private void onRemoteAttemptDone(
                InFlightLimiter.Slot slot, PeerHttp.@Nullable Response response) {
            if (kind != Kind.KEYS || response == null) {
                slot.end();
                completeOrRetry(response);
                return;
            }
            try {
                // The slot stays taken until a thread of the pool is free, so that response bodies
                // do not pile up in its queue.
                decodeExecutor.execute(() -> {
                    slot.end();
                    completeOrRetry(response);
                });
            } catch (RejectedExecutionException _) {
                slot.end();
                result.completeExceptionally(RefusedException.of(EtcdError.STOPPED));
            }
        }

        private void timeOut() {
            result.completeExceptionally(RefusedException.of(EtcdError.TIMEOUT));
        }

        /** Handles the result of an attempt that this member has served itself, as the leader. */
        private void onLocalAttemptDone(@Nullable T value, @Nullable Throwable failure) {
            if (failure == null) {
                result.complete(value);
                return;
            }
            RefusedException reason = RefusedException.of(failure);
            boolean isLeaderGone =
                    reason.error() == EtcdError.NOT_LEADER
                            || reason.error() == EtcdError.LEADER_CHANGED
                            || NOT_PRIMARY.equals(reason.getMessage());
            if (isLeaderGone) {
                retryOrTimeOut();
            } else {
                result.completeExceptionally(reason);
            }
        }

        private void completeOrRetry(PeerHttp.@Nullable Response response) {
            if (response != null && response.status() == 404) {
                result.completeExceptionally(RefusedException.of(EtcdError.LEASE_NOT_FOUND));
                return;
            }
            if (response == null || response.status() != 200) {
                retryOrTimeOut();
                return;
            }
            try {
                result.complete(reader.read(response.body()));
            } catch (InvalidProtocolBufferException e) {
                retryOrTimeOut();
            }
        }

        private void retryOrTimeOut() {
            if (deadlineNanos - clock.monotonicNanos() <= PAUSE_NANOS) {
                timeOut();
                return;
            }
            var _ = dialer.nextLoop().schedule(this::attempt, PAUSE_NANOS, TimeUnit.NANOSECONDS);
        }
    }

    private List<String> urls(long memberId) {
        for (ClusterMember known : member.members()) {
            if (known.id() == memberId) {
                return known.peerUrls();
            }
        }
        return List.of();
    }
}
