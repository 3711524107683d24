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
 * The {@link CallScheduler} of one store. It applies the store's rate limits, finds each call's
 * flow, and asks the process's scheduler in {@link Fairness} for the call's turn to run. A
 * <em>flow</em> is a group of calls that get one fair share together.
 */
final class FairCallScheduler implements CallScheduler {
    /** A call that would have to wait longer for its rate limit is refused. */
    private static final long DELAY_NANOS_MAX = 1_000_000_000;

    private final Fairness fairness;
    private final String storeName;
    private final Flow keyspaceFlow;
    private final RateLimiter limiter;
    private final AuthStore auth;
    private final RateLimitMatcher matcher;

    /** Whether calls are scheduled. The rate limits apply either way. */
    private final boolean isSchedulingOn;

    /** The bytes of the memory budget that are held by requests that wait for a rate limit. */
    private final AtomicLong delayedBytes = new AtomicLong();

    FairCallScheduler(
            Fairness fairness,
            String storeName,
            Flow keyspaceFlow,
            RateLimiter limiter,
            MemberState state) {
        this.fairness = fairness;
        this.storeName = storeName;
        this.keyspaceFlow = keyspaceFlow;
        this.limiter = limiter;
        this.auth = state.auth();
        this.matcher =
                new RateLimitMatcher(auth, new RequestRights(auth, state.lessor()), state.store());
        this.isSchedulingOn = fairness.settings.isOn();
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
        return isSchedulingOn ? findFlow(call) : null;
    }

    /**
     * Returns the flow of a call's connection and user, from the connection's cache if possible.
     */
    private Flow findFlow(Call call) {
        Client client = Client.of(call);
        String token = auth.isEnabled() ? Callers.token(call.headers()) : null;
        Flow known = client.flowCache().flowFor(token);
        if (known != null && known.isCurrentIn(keyspaceFlow)) {
            return known;
        }
        String user = token == null ? "" : Callers.userOf(auth, call);
        Origin origin = client.origin();
        // All connections of a Unix socket have the same origin. Each has its own flow cache, so
        // that object identifies the connection instead.
        boolean isUnix = origin.port() == 0 && client.address() != null;
        Flow flow =
                keyspaceFlow.connection(
                        user.isEmpty() ? origin.commonName() : user,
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
        return countIfQueued(permit.takeTurnOrWait(flow, resource, cost, /* isExempt= */ false));
    }

    /**
     * Counts a queued call in the metrics if {@code startsNow} is false. Returns {@code startsNow}.
     */
    private boolean countIfQueued(boolean startsNow) {
        if (!startsNow) {
            fairness.queued.increment();
        }
        return startsNow;
    }

    @Override
    public boolean admitShortOrWait(Permit permit, Flow flow, long cost, boolean isExempt) {
        // Short calls take one turn per batch. The result is 0 until this call fills the
        // connection's batch, and then the cost of that batch.
        long batchCost = flow.addShortCall(cost);
        return batchCost == 0
                || countIfQueued(new ShortCallBatch(permit).startOrWait(flow, batchCost, isExempt));
    }

    @Override
    public boolean admitOrWait(UnaryCall call) {
        Permit permit = call.permit();
        SchedulingClass kind = SchedulingClass.of(call.call().method());
        if (kind.isRateLimited && hasLimits() && !permit.hasPassedLimits()) {
            // These requests are short, and have no keys.
            List<BucketKey> bucketKeys =
                    limiter.bucketKeys(
                            findFlow(call.call()).user(), /* hasKeyWithPrefix= */ _ -> false);
            if (!passBucketsOrWait(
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
        call.markAskedForTurn();
        long cost = kind.cost + call.reader().length();
        return kind.resource == Resource.SOCKETS
                ? admitShortOrWait(permit, flow, cost, kind.skipsQueue)
                : countIfQueued(permit.takeTurnOrWait(flow, kind.resource, cost, kind.skipsQueue));
    }

    @Override
    public Runnable awaitTurnForPiece(Call call, long bytes) throws InterruptedException {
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
        return passBucketsOrWait(
                permit, bucketKeys(permit.call(), request, bytes), bytes, bytesHeldMax);
    }

    /**
     * The buckets of the rate limits that apply to a request. Health checks and compactions have
     * none.
     */
    private List<BucketKey> bucketKeys(Call call, Supplier<? extends Message> request, int bytes) {
        if (bytes <= RateLimitMatcher.EXEMPT_BYTES_MAX
                && matcher.isExemptFromLimits(call, request.get())) {
            return List.of();
        }
        return limiter.bucketKeys(
                findFlow(call).user(),
                prefix -> matcher.countsAgainstPrefixLimit(call, request.get(), prefix));
    }

    /**
     * Counts a request against these rate limits. Returns true if it may go on now. Otherwise, the
     * call is refused, or resumed after a delay.
     */
    private boolean passBucketsOrWait(
            Permit permit, List<BucketKey> bucketKeys, int bytes, long bytesHeldMax) {
        if (bucketKeys.isEmpty()) {
            return true;
        }
        // Small requests take nothing from the memory budget, so any number of them may wait.
        long held = bytes > ArrivingRequest.SMALL_BYTES ? bytes : 0;
        boolean mayWait = held == 0 || delayedBytes.get() < bytesHeldMax;
        long delayNanos =
                chargeRateLimits(bucketKeys, bytes, mayWait ? permit.call().nanosLeft() : 0);
        if (delayNanos == RateLimiter.REFUSED) {
            permit.refuse(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
            return false;
        }
        permit.markPassedLimits(sent -> limiter.chargeBytes(bucketKeys, sent));
        if (delayNanos > 0) {
            delay(permit, delayNanos, held);
        }
        return delayNanos == 0;
    }

    /**
     * Counts a request against these rate limits. Returns how many nanoseconds it must wait, or
     * {@link RateLimiter#REFUSED} if that would be too long.
     */
    private long chargeRateLimits(List<BucketKey> bucketKeys, long bytes, long nanosLeft) {
        long delayNanos = limiter.admit(bucketKeys, bytes, Math.min(DELAY_NANOS_MAX, nanosLeft));
        if (delayNanos != 0) {
            (delayNanos == RateLimiter.REFUSED ? fairness.refused : fairness.delayed).increment();
        }
        return delayNanos;
    }

    /** Suspends a call for its rate limit, and resumes it after this time. */
    private void delay(Permit permit, long nanos, long heldBytes) {
        String user = findFlow(permit.call()).user();
        permit.giveUpTurn();
        permit.suspend();
        // The timer keeps the call in memory even if it is cancelled, so it must stay charged.
        permit.pin();
        delayedBytes.addAndGet(heldBytes);
        fairness.adjustDelayedCalls(storeName, user, /* change= */ 1);
        Runnable end =
                () -> {
                    delayedBytes.addAndGet(-heldBytes);
                    fairness.adjustDelayedCalls(storeName, user, /* change= */ -1);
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
        long delayNanos = chargeRateLimits(bucketKeys, bytes, call.nanosLeft());
        if (delayNanos == RateLimiter.REFUSED) {
            throw RefusedException.of(EtcdError.TOO_MANY_REQUESTS);
        }
        String user = findFlow(call).user();
        fairness.adjustDelayedCalls(storeName, user, /* change= */ 1);
        try {
            TimeUnit.NANOSECONDS.sleep(delayNanos);
        } finally {
            fairness.adjustDelayedCalls(storeName, user, /* change= */ -1);
        }
        return sent -> limiter.chargeBytes(bucketKeys, sent);
    }

    @Override
    public void close() {
        fairness.scheduler.closeKeyspace(keyspaceFlow);
    }
}
