package dev.plinth.server.clients.fair;

import com.google.protobuf.Message;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.TurnTaker;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Allowances;
import dev.plinth.server.fair.Allowances.Claim;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Lane;
import dev.plinth.server.fair.Party;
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

/** The share of a keyspace in a {@link Fairness}. */
final class ScheduledShare implements KeyspaceShare {
    /** A call that would have to wait longer for its limit is refused. */
    private static final long DELAY_NANOS_MAX = 1_000_000_000;

    private final Fairness fairness;
    private final String name;
    private final Party keyspace;
    private final Allowances allowances;
    private final AuthStore auth;
    private final RequestKeys keys;
    private final boolean isOn;

    /** What the requests that wait for a limit hold of the memory budget. */
    private final AtomicLong delayedBytes = new AtomicLong();

    ScheduledShare(
            Fairness fairness,
            String name,
            Party keyspace,
            Allowances allowances,
            MemberState state) {
        this.fairness = fairness;
        this.name = name;
        this.keyspace = keyspace;
        this.allowances = allowances;
        this.auth = state.auth();
        this.keys = new RequestKeys(auth, new RequestRights(auth, state.lessor()));
        this.isOn = fairness.settings.isOn();
    }

    @Override
    public Fairness fairness() {
        return fairness;
    }

    @Override
    public boolean isGuarding() {
        return fairness.scheduler.isGuarding();
    }

    @Override
    public @Nullable Party partyOf(Call call) {
        return isOn ? find(call) : null;
    }

    private Party find(Call call) {
        Client client = Client.of(call);
        String token = auth.isEnabled() ? Callers.token(call.headers()) : null;
        Party known = client.seat().partyFor(token);
        if (known != null && known.isCurrentIn(keyspace)) {
            return known;
        }
        String user = token == null ? "" : Callers.userOf(auth, call);
        Origin origin = client.origin();
        // All connections of a Unix socket have the same origin.
        boolean isUnix = origin.port() == 0 && client.address() != null;
        Party party =
                keyspace.connection(
                        user.isEmpty() ? origin.certificate() : user,
                        isUnix ? client.seat() : origin);
        // This member may get to know the token later.
        if (token == null || !user.isEmpty()) {
            client.seat().remember(token, party);
        }
        return party;
    }

    @Override
    public boolean takeTurn(TurnTaker call, Party party, Lane lane, long cost) {
        return counted(call.takeTurn(party, lane, cost, /* isVital= */ false));
    }

    private boolean counted(boolean passes) {
        if (!passes) {
            fairness.queued.increment();
        }
        return passes;
    }

    @Override
    public boolean passesToll(TurnTaker call, Party party, long cost, boolean isVital) {
        long due = party.toll(cost);
        return due == 0 || counted(new Toll(call).pay(party, due, isVital));
    }

    @Override
    public boolean passes(UnaryCall call) {
        Treatment treatment = Treatment.of(call.call().method());
        if (treatment.isLimited && hasLimits() && !call.isCounted()) {
            // These requests are short, and have no keys.
            List<Claim> claims = allowances.claims(find(call.call()).user(), _ -> false);
            if (!passes(call, claims, call.requestBytes(), Long.MAX_VALUE)) {
                return false;
            }
        }
        Party party = partyOf(call.call());
        if (party == null || call.hasAskedForTurn()) {
            return true;
        }
        call.asksForTurn();
        long cost = treatment.cost + call.requestBytes();
        return treatment.lane == Lane.SOCKETS
                ? passesToll(call, party, cost, treatment.isVital)
                : counted(call.takeTurn(party, treatment.lane, cost, treatment.isVital));
    }

    @Override
    public Runnable awaitPiece(Call call, long bytes) throws InterruptedException {
        Party party = partyOf(call);
        return party == null ? () -> {} : new Piece().await(party, Costs.ofRead(bytes, 0));
    }

    @Override
    public boolean hasLimits() {
        return !allowances.isEmpty();
    }

    @Override
    public boolean passesLimits(
            TurnTaker call, Supplier<? extends Message> request, int bytes, long bytesHeldMax) {
        return passes(call, claims(call.call(), request, bytes), bytes, bytesHeldMax);
    }

    private List<Claim> claims(Call call, Supplier<? extends Message> request, int bytes) {
        if (bytes <= RequestKeys.VITAL_BYTES_MAX && RequestKeys.isVital(request.get())) {
            return List.of();
        }
        return allowances.claims(
                find(call).user(), prefix -> keys.mayUseKeyBelow(call, request.get(), prefix));
    }

    private boolean passes(TurnTaker call, List<Claim> claims, int bytes, long bytesHeldMax) {
        if (claims.isEmpty()) {
            return true;
        }
        long held = bytes > ArrivingRequest.SMALL_BYTES ? bytes : 0;
        boolean mayWait = held == 0 || delayedBytes.get() < bytesHeldMax;
        long nanos = admit(claims, bytes, mayWait ? call.call().nanosLeft() : 0);
        if (nanos == Allowances.REFUSED) {
            call.refuse(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
            return false;
        }
        if (call instanceof UnaryCall unary) {
            unary.countResponseWith(sent -> allowances.sent(claims, sent));
        }
        if (nanos > 0) {
            delay(call, nanos, held);
        }
        return nanos == 0;
    }

    private long admit(List<Claim> claims, long bytes, long nanosLeft) {
        long nanos = allowances.admit(claims, bytes, Math.min(DELAY_NANOS_MAX, nanosLeft));
        if (nanos != 0) {
            (nanos == Allowances.REFUSED ? fairness.refused : fairness.delayed).increment();
        }
        return nanos;
    }

    private void delay(TurnTaker call, long nanos, long heldBytes) {
        String user = find(call.call()).user();
        call.leave(/* isMeasured= */ false);
        call.hold();
        call.pin();
        delayedBytes.addAndGet(heldBytes);
        fairness.countDelay(name, user, 1);
        Runnable end =
                () -> {
                    delayedBytes.addAndGet(-heldBytes);
                    fairness.countDelay(name, user, -1);
                    call.release();
                    call.unpin();
                };
        try {
            var _ = fairness.timer.schedule(end, nanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException _) {
            call.unpin();
            call.refuse(RefusedException.of(EtcdError.STOPPED));
        }
    }

    @Override
    public LongConsumer awaitLimits(Call call, Message request)
            throws RefusedException, InterruptedException {
        int bytes = request.getSerializedSize();
        List<Claim> claims = hasLimits() ? claims(call, () -> request, bytes) : List.of();
        if (claims.isEmpty()) {
            return _ -> {};
        }
        long nanos = admit(claims, bytes, call.nanosLeft());
        if (nanos == Allowances.REFUSED) {
            throw RefusedException.of(EtcdError.TOO_MANY_REQUESTS);
        }
        String user = find(call).user();
        fairness.countDelay(name, user, 1);
        try {
            TimeUnit.NANOSECONDS.sleep(nanos);
        } finally {
            fairness.countDelay(name, user, -1);
        }
        return sent -> allowances.sent(claims, sent);
    }

    @Override
    public void close() {
        fairness.scheduler.close(keyspace);
    }
}
