package dev.plinth.server.replication.reads;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ReadState;
import dev.plinth.server.agent.MpscQueue;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.RequestIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.timeline.SpanRing;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets concurrent linearizable reads share one of raft's ReadIndex requests. All callers that
 * arrived before a request was sent form a round. If a request gets no response, we repeat it with
 * a new id, and any response confirms the round.
 *
 * <p>A response has the commit index of some moment after its request was sent. So it confirms its
 * own round and earlier ones, but no later one. Ids expire with their round, so a delayed or
 * duplicated response matches nothing. We also ignore a response if its term differs from its
 * request's, or if its index is below this member's commit index at the start of the round.
 *
 * <p>Rounds overlap, so that a caller need not wait for the end of the previous round before its
 * own begins. There is a minimum gap between their starts, because each round costs messages. The
 * shortest recent round shows how far apart the members are. If that round is shorter than the
 * minimum gap, only one round runs at a time: the members are close, so a slow round only means
 * that they are busy.
 *
 * <p>Only the raft loop uses this, except where a method says so.
 */
final class ReadIndexRounds {
    static final int IN_FLIGHT_MAX = 32;
    static final long GAP_NANOS_MIN = 500_000;
    static final long RETRY_NANOS = 500_000_000L;

    /**
     * Between distant members, the minimum gap between the starts of rounds is the shortest round's
     * duration divided by this.
     */
    private static final int GAPS_PER_ROUND = 16;

    /**
     * How many rounds make one period of {@link ShortestRoundTrip}, which forgets older periods.
     */
    static final int ROUNDS_PER_PERIOD = 256;

    private static final int WAITING_MAX = 1 << 15;

    private record Caller(BarrierCallback barrier, long deadlineNanos) {}

    /** Says that at the time {@code nanos}, no term later than {@code term} had a leader. */
    private record Confirmation(long term, long nanos) {}

    /** Callers that wait for the same response. Once the round has an id, no more can join. */
    private static final class Round {
        final List<Caller> callers = new ArrayList<>();

        /** The ids of the requests that were sent for this round in {@code askedTerm}. */
        final Set<Long> ids = new HashSet<>();

        long askedTerm;
        long committedIndex;
        long begunNanos;
        long askedNanos;
    }

    private final Consumer<Bytes> sendRequest;
    private final RequestIds ids;
    private final ReadIndexer.AppliedIndexWaiter appliedWaiter;
    private final SpanRing roundSpans;
    private final int inFlightMax;
    private final MpscQueue<Caller> callersWithoutRound = new MpscQueue<>(WAITING_MAX);
    private final LongAdder slowRounds = new LongAdder();
    private final LongAdder timedOutCallers = new LongAdder();

    /** The oldest first. */
    private final Deque<Round> inFlight = new ArrayDeque<>();

    private final ShortestRoundTrip shortestRound = new ShortestRoundTrip(ROUNDS_PER_PERIOD);
    private volatile Confirmation confirmation = new Confirmation(/* term= */ 0, /* nanos= */ 0);

    /**
     * @param sendRequest sends a request with this context
     * @param appliedWaiter lets a confirmed caller wait until the confirmed index is applied
     * @param roundSpans records the duration of each round
     * @param overlaps whether a round may begin before the previous one has ended
     */
    ReadIndexRounds(
            Consumer<Bytes> sendRequest,
            RequestIds ids,
            ReadIndexer.AppliedIndexWaiter appliedWaiter,
            SpanRing roundSpans,
            boolean overlaps) {
        this.sendRequest = sendRequest;
        this.ids = ids;
        this.appliedWaiter = appliedWaiter;
        this.roundSpans = roundSpans;
        this.inFlightMax = overlaps ? IN_FLIGHT_MAX : 1;
    }

    /** Whether a round that began after this time has confirmed the term's leader. Any thread. */
    boolean isConfirmedSince(long term, long nanos) {
        Confirmation last = confirmation;
        return last.term() == term && last.nanos() - nanos > 0;
    }

    /** Adds a caller to the next round, or fails it if too many are waiting. Any thread. */
    void add(BarrierCallback barrier, long deadlineNanos) {
        if (!callersWithoutRound.offer(new Caller(barrier, deadlineNanos))) {
            barrier.failed(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
        }
    }

    /** How many times a request was overdue. Any thread. */
    long slowRounds() {
        return slowRounds.sum();
    }

    /** How many callers have timed out without a response. Any thread. */
    long timedOutCallers() {
        return timedOutCallers.sum();
    }

    boolean hasCallers() {
        return !inFlight.isEmpty() || !callersWithoutRound.isEmpty();
    }

    /**
     * How long the callers that have no round yet must wait for one; {@link Long#MAX_VALUE} if
     * there are none, or if a round in flight has to end first.
     */
    long delayNanos(long nowNanos) {
        if (callersWithoutRound.isEmpty()) {
            return Long.MAX_VALUE;
        }
        if (inFlight.isEmpty()) {
            return 0;
        }
        if (inFlight.size() == inFlightMax || shortestRound.nanos() < GAP_NANOS_MIN) {
            return Long.MAX_VALUE;
        }
        long gap = Math.max(GAP_NANOS_MIN, shortestRound.nanos() / GAPS_PER_ROUND);
        return Math.max(0, gap - (nowNanos - inFlight.getLast().begunNanos));
    }

    /**
     * Repeats an overdue round, or begins a new one if that is due. Returns 0 if there was nothing
     * to do.
     *
     * @param term this member's term if it knows a leader, otherwise 0
     */
    int doWork(long term, long committedIndex, long nowNanos) {
        if (!inFlight.isEmpty() && nowNanos - inFlight.getFirst().askedNanos >= RETRY_NANOS) {
            repeat(term, nowNanos);
            return 1;
        }
        Caller first = delayNanos(nowNanos) == 0 ? callersWithoutRound.poll() : null;
        if (first == null) {
            return 0;
        }
        Round next = new Round();
        for (Caller caller = first; caller != null; caller = callersWithoutRound.poll()) {
            next.callers.add(caller);
        }
        next.committedIndex = committedIndex;
        next.begunNanos = nowNanos;
        inFlight.addLast(next);
        ask(next, term, nowNanos);
        return 1;
    }

    /**
     * Asks again after a request got no response. One request is enough, because the response to
     * the newest round confirms all of them.
     */
    private void repeat(long term, long nowNanos) {
        slowRounds.increment();
        for (Round round : inFlight) {
            expire(round, nowNanos);
            round.askedNanos = nowNanos;
        }
        inFlight.removeIf(round -> round.callers.isEmpty());
        if (!inFlight.isEmpty()) {
            ask(inFlight.getLast(), term, nowNanos);
        }
    }

    /** Sends a request for the round, unless {@code term} is 0 because no leader is known. */
    private void ask(Round round, long term, long nowNanos) {
        round.askedNanos = nowNanos;
        if (term == 0) {
            return;
        }
        if (round.askedTerm != term) {
            round.askedTerm = term;
            round.ids.clear();
        }
        long id = ids.next();
        round.ids.add(id);
        sendRequest.accept(Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(id).array()));
    }

    /** Handles a response from raft: ends the response's round and all earlier ones. */
    void handleResponse(ReadState state, long term, long nowNanos) {
        Round last = roundOf(state, term);
        if (last == null) {
            return;
        }
        confirmation = new Confirmation(term, last.begunNanos);
        roundSpans.add(state.index(), last.begunNanos, nowNanos);
        shortestRound.add(nowNanos - last.begunNanos);
        Round round;
        do {
            round = inFlight.removeFirst();
            for (Caller caller : round.callers) {
                appliedWaiter.await(state.index(), caller.deadlineNanos(), caller.barrier());
            }
        } while (!round.equals(last));
    }

    private @Nullable Round roundOf(ReadState state, long term) {
        if (inFlight.isEmpty() || state.context().length() != Long.BYTES) {
            return null;
        }
        Long id = ByteBuffer.wrap(state.context().toArray()).getLong();
        for (Round round : inFlight) {
            if (round.askedTerm == term
                    && round.ids.contains(id)
                    && state.index() >= round.committedIndex) {
                return round;
            }
        }
        return null;
    }

    /**
     * Handles a change of the leader.
     *
     * @param asksAgain whether the rounds in flight ask the next leader. If not, those that have
     *     already sent a request fail
     */
    void leaderChanged(boolean asksAgain) {
        RefusedException changed = RefusedException.of(EtcdError.LEADER_CHANGED);
        for (int left = inFlight.size(); left > 0; left--) {
            Round round = inFlight.removeFirst();
            if (asksAgain || round.ids.isEmpty()) {
                // Make the round look overdue, so that the next turn asks the new leader.
                round.ids.clear();
                round.askedNanos -= RETRY_NANOS;
                inFlight.addLast(round);
            } else {
                round.callers.forEach(caller -> caller.barrier().failed(changed));
            }
        }
    }

    /** Fails the round's callers whose deadline has passed, and removes them from it. */
    private void expire(Round round, long nowNanos) {
        RefusedException reason = RefusedException.of(EtcdError.TIMEOUT);
        round.callers.removeIf(caller -> {
            if (caller.deadlineNanos() - nowNanos > 0) {
                return false;
            }
            timedOutCallers.increment();
            caller.barrier().failed(reason);
            return true;
        });
    }
}
