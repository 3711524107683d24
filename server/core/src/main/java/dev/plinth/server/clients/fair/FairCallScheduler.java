package dev.plinth.server.clients.fair;

import com.google.protobuf.Message;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.RateLimiter;
import dev.plinth.server.fair.RateLimiter.BucketKey;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The {@link CallScheduler} of one store. It finds the flow of each call, which is the group of
 * calls with which it gets a fair share. It also applies the store's rate limits, and asks the
 * process's scheduler in {@link Fairness} for turns.
 */
final class FairCallScheduler implements CallScheduler {
    /** A call that would have to wait longer for its rate limit is refused. */
    private static final long DELAY_NANOS_MAX = 1_000_000_000;

    private final Fairness fairness;
    private final String name;
    private final Flow keyspace;
    private final RateLimiter limiter;
    private final AuthStore auth;
    private final RequestKeys keys;

    /** Whether calls are scheduled. The rate limits apply either way. */
    private final boolean isOn;

    /** The bytes of the memory budget that are held by requests that wait for a rate limit. */
    private final AtomicLong delayedBytes = new AtomicLong();

    FairCallScheduler(
            Fairness fairness, String name, Flow keyspace, RateLimiter limiter, MemberState state) {
        this.fairness = fairness;
        this.name = name;
        this.keyspace = keyspace;
        this.limiter = limiter;
        this.auth = state.auth();
        this.keys = new RequestKeys(auth, new RequestRights(auth, state.lessor()));
        this.isOn = fairness.settings.isOn();
    }

    @Override
    public Fairness fairness() {
        return fairness;
    }

    @Override
    public boolean isContended() {
        return fairness.scheduler.isContended();
    }

    @Override
    public @Nullable Flow flowOf(Call call) {
        return isOn ? find(call) : null;
    }

    /**
     * Returns the flow of a call's connection and user, from the connection's cache if possible.
     */
    private Flow find(Call call) {
        Client client = Client.of(call);
        String token = auth.isEnabled() ? Callers.token(call.headers()) : null;
        Flow known = client.flowCache().flowFor(token);
        if (known != null && known.isCurrentIn(keyspace)) {
            return known;
        }
        String user = token == null ? "" : Callers.userOf(auth, call);
        Origin origin = client.origin();
        // All connections of a Unix socket have the same origin. So their cache objects, of which
        // each connection has its own, tell them apart.
        boolean isUnix = origin.port() == 0 && client.address() != null;
        Flow flow =
                keyspace.connection(
                        user.isEmpty() ? origin.certificate() : user,
                        isUnix ? client.flowCache() : origin);
        // The flow of an unknown token is not cached, because this member may get to know the token
        // later.
        if (token == null || !user.isEmpty()) {
            client.flowCache().remember(token, flow);
        }
        return flow;
    }

    @Override
    public boolean takeTurnOrWait(Permit permit, Flow flow, Resource resource, long cost) {
        return counted(permit.takeTurnOrWait(flow, resource, cost, /* isExempt= */ false));
    }

    /** Counts a queued call in the metrics if {@code passes} is false. Returns {@code passes}. */
    private boolean counted(boolean passes) {
        if (!passes) {
            fairness.queued.increment();
        }
        return passes;
    }

    @Override
    public boolean admitShortOrWait(Permit permit, Flow flow, long cost, boolean isExempt) {
        // This is 0 until the connection's batch of short calls is full, and then the batch's cost.
        long batchCost = flow.addShortCall(cost);
        return batchCost == 0
                || counted(new ShortCallBatch(permit).startOrWait(flow, batchCost, isExempt));
    }

    @Override
    public boolean admitOrWait(UnaryCall call) {
        Permit permit = call.permit();
        SchedulingClass kind = SchedulingClass.of(call.call().method());
        if (kind.isLimited && hasLimits() && !permit.hasPassedLimits()) {
            // These requests are short, and have no keys.
            List<BucketKey> bucketKeys =
                    limiter.bucketKeys(find(call.call()).user(), /* hasKeyBelow= */ _ -> false);
            if (!passOrWait(
                    permit,
                    bucketKeys,
                    call.reader().length(),
                    /* bytesHeldMax= */ Long.MAX_VALUE)) {
                return false;
            }
        }
        Flow flow = flowOf(call.call());
        if (flow == null || call.hasAskedForTurn()) {
            return true;
        }
        call.asksForTurn();
        long cost = kind.cost + call.reader().length();
        return kind.resource == Resource.SOCKETS
                ? admitShortOrWait(permit, flow, cost, kind.isExempt)
                : counted(permit.takeTurnOrWait(flow, kind.resource, cost, kind.isExempt));
    }

    @Override
    public Runnable awaitPiece(Call call, long bytes) throws InterruptedException {
        Flow flow = flowOf(call);
        return flow == null
                ? () -> {}
                : new PieceJob().await(flow, Costs.ofRead(bytes, /* nanos= */ 0));
    }

    @Override
    public boolean hasLimits() {
        return !limiter.isEmpty();
    }

    @Override
    public boolean passLimitsOrWait(
            Permit permit, Supplier<? extends Message> request, int bytes, long bytesHeldMax) {
        return passOrWait(permit, bucketKeys(permit.call(), request, bytes), bytes, bytesHeldMax);
    }

    /**
     * The buckets of the rate limits that apply to a request. Health checks and compactions have
     * none.
     */
    private List<BucketKey> bucketKeys(Call call, Supplier<? extends Message> request, int bytes) {
        if (bytes <= RequestKeys.EXEMPT_BYTES_MAX && RequestKeys.isExempt(request.get())) {
            return List.of();
        }
        return limiter.bucketKeys(
                find(call).user(), prefix -> keys.mayUseKeyBelow(call, request.get(), prefix));
    }

    /**
     * Counts a request against these rate limits. Returns true if it may go on now. Otherwise, the
     * call is refused, or resumed after a delay.
     */
    private boolean passOrWait(
            Permit permit, List<BucketKey> bucketKeys, int bytes, long bytesHeldMax) {
        if (bucketKeys.isEmpty()) {
            return true;
        }
        // Small requests take nothing from the memory budget, so any number of them may wait.
        long held = bytes > ArrivingRequest.SMALL_BYTES ? bytes : 0;
        boolean mayWait = held == 0 || delayedBytes.get() < bytesHeldMax;
        long nanos = admit(bucketKeys, bytes, mayWait ? permit.call().nanosLeft() : 0);
        if (nanos == RateLimiter.REFUSED) {
            permit.refuse(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
            return false;
        }
        permit.passedLimits(sent -> limiter.sent(bucketKeys, sent));
        if (nanos > 0) {
            delay(permit, nanos, held);
        }
        return nanos == 0;
    }

    /**
     * Counts a request against these rate limits. Returns how many nanoseconds it must wait, or
     * {@link RateLimiter#REFUSED} if that would be too long.
     */
    private long admit(List<BucketKey> bucketKeys, long bytes, long nanosLeft) {
        long nanos = limiter.admit(bucketKeys, bytes, Math.min(DELAY_NANOS_MAX, nanosLeft));
        if (nanos != 0) {
            (nanos == RateLimiter.REFUSED ? fairness.refused : fairness.delayed).increment();
        }
        return nanos;
    }

    /** Suspends a call for its rate limit, and resumes it after this time. */
    private void delay(Permit permit, long nanos, long heldBytes) {
        String user = find(permit.call()).user();
        permit.giveUpTurn();
        permit.suspend();
        // The timer keeps the call in memory even if it is cancelled, so it must stay charged.
        permit.pin();
        delayedBytes.addAndGet(heldBytes);
        fairness.countDelay(name, user, /* change= */ 1);
        Runnable end =
                () -> {
                    delayedBytes.addAndGet(-heldBytes);
                    fairness.countDelay(name, user, /* change= */ -1);
                    permit.resumeLater();
                    permit.unpin();
                };
        try {
            var _ = fairness.timer.schedule(end, nanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException _) {
            permit.unpin();
            permit.refuse(RefusedException.of(EtcdError.STOPPED));
        }
    }

    @Override
    public LongConsumer awaitLimits(Call call, Message request)
            throws RefusedException, InterruptedException {
        int bytes = request.getSerializedSize();
        List<BucketKey> bucketKeys =
                hasLimits() ? bucketKeys(call, () -> request, bytes) : List.of();
        if (bucketKeys.isEmpty()) {
            return _ -> {};
        }
        long nanos = admit(bucketKeys, bytes, call.nanosLeft());
        if (nanos == RateLimiter.REFUSED) {
            throw RefusedException.of(EtcdError.TOO_MANY_REQUESTS);
        }
        String user = find(call).user();
        fairness.countDelay(name, user, /* change= */ 1);
        try {
            TimeUnit.NANOSECONDS.sleep(nanos);
        } finally {
            fairness.countDelay(name, user, /* change= */ -1);
        }
        return sent -> limiter.sent(bucketKeys, sent);
    }

    @Override
    public void close() {
        fairness.scheduler.close(keyspace);
    }
}
