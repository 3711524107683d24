package dev.plinth.server.consensus;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.ReadState;
import dev.plinth.server.agent.MpscQueue;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.member.Barrier;
import dev.plinth.server.member.RefusedException;
import dev.plinth.server.member.RequestIds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Confirms the index for linearizable reads. All reads that arrived before a request was sent share
 * it as a round. Reads that arrive later wait for the next round. If a request is not answered, we
 * repeat it with a new id, and any response confirms the round.
 *
 * <p>A response contains what was committed at some time after its request was sent. So it can only
 * confirm reads that were already waiting then. Therefore, ids belong to a round and expire with
 * it, when its last reader was confirmed, rejected or timed out. A delayed or duplicated answer
 * then no longer matches any round. We also ignore a response from another term than its request,
 * and one with an index lower than what this member knew to be committed when the round began.
 *
 * <p>Only the raft loop uses this, except where a method says so.
 */
final class ReadIndexer {
    private static final int WAITING_MAX = 1 << 15;
    private static final long RETRY_NANOS = 500_000_000L;

    private record Reader(Barrier barrier, long deadlineNanos, boolean needsEntries) {}

    /** At this time, there was no leader of a later term. */
    private record Confirmation(long term, long nanos) {}

    /** Reads that wait for the same response. Once the round has an id, no more reads can join. */
    private static final class Round {
        final List<Reader> readers = new ArrayList<>();
        final Set<Long> ids = new HashSet<>();
        long askedTerm;
        long committedIndex;
        long begunNanos;
        long askedNanos;
    }

    private final RequestIds ids;
    private final AppliedIndex applied;
    private final MpscQueue<Reader> arriving = new MpscQueue<>(WAITING_MAX);
    private final LongAdder slowRounds = new LongAdder();
    private final LongAdder failedReaders = new LongAdder();
    private @Nullable Round round;
    private volatile Confirmation confirmation = new Confirmation(0, 0);

    ReadIndexer(RequestIds ids, AppliedIndex applied) {
        this.ids = ids;
        this.applied = applied;
    }

    /** Whether a round that began after this time has confirmed the term's leader. Any thread. */
    boolean isConfirmedSince(long term, long nanos) {
        Confirmation last = confirmation;
        return last.term() == term && last.nanos() - nanos > 0;
    }

    /**
     * Adds a read to the next round. Any thread.
     *
     * @param needsEntries false if it only needs the confirmation, and nothing that is applied
     */
    void add(Barrier barrier, long deadlineNanos, boolean needsEntries) {
        if (!arriving.offer(new Reader(barrier, deadlineNanos, needsEntries))) {
            barrier.failed(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
        }
    }

    /** How many requests had to be repeated. Any thread. */
    long slowRounds() {
        return slowRounds.sum();
    }

    /** How many reads timed out without a response. Any thread. */
    long failedReaders() {
        return failedReaders.sum();
    }

    /**
     * Starts a round if reads are waiting and none is in progress. Repeats the request of a round
     * that takes too long. Returns 0 if there was nothing to do.
     *
     * @param status current leader and term
     * @param committedIndex what this member knows to be committed
     */
    int doWork(RawNode node, RaftStatus status, long committedIndex, long nowNanos) {
        Round out = round;
        if (out == null) {
            Reader first = arriving.poll();
            if (first == null) {
                return 0;
            }
            Round next = new Round();
            for (Reader reader = first; reader != null; reader = arriving.poll()) {
                next.readers.add(reader);
            }
            next.committedIndex = committedIndex;
            next.begunNanos = nowNanos;
            round = next;
            ask(next, node, status, nowNanos);
            return 1;
        }
        if (nowNanos - out.askedNanos < RETRY_NANOS) {
            return 0;
        }
        slowRounds.increment();
        expire(out, nowNanos);
        if (out.readers.isEmpty()) {
            round = null;
        } else {
            ask(out, node, status, nowNanos);
        }
        return 1;
    }

    private void ask(Round asking, RawNode node, RaftStatus status, long nowNanos) {
        asking.askedNanos = nowNanos;
        if (status.leaderId() == 0) {
            return;
        }
        if (asking.askedTerm != status.term()) {
            asking.askedTerm = status.term();
            asking.ids.clear();
        }
        long id = ids.next();
        asking.ids.add(id);
        node.readIndex(Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(id).array()));
    }

    /** Handles responses from raft, which arrived in this term. */
    void confirmed(List<ReadState> states, long term) {
        for (ReadState state : states) {
            Round out = round;
            if (out != null
                    && out.askedTerm == term
                    && out.ids.contains(idOf(state))
                    && state.index() >= out.committedIndex) {
                round = null;
                confirmation = new Confirmation(term, out.begunNanos);
                for (Reader reader : out.readers) {
                    applied.await(
                            reader.needsEntries() ? state.index() : 0,
                            reader.deadlineNanos(),
                            EtcdError.TIMEOUT,
                            reader.barrier());
                }
            }
        }
    }

    /** The id in a response; 0 if it is not one of ours. */
    private static long idOf(ReadState state) {
        return state.context().length() == Long.BYTES
                ? ByteBuffer.wrap(state.context().toArray()).getLong()
                : 0;
    }

    /**
     * Handles a change of leader: requests to the previous one will get no response.
     *
     * @param asksAgain whether their reads wait for the next leader instead of failing
     */
    void leaderChanged(boolean asksAgain) {
        Round out = round;
        if (out == null) {
            return;
        }
        if (asksAgain || out.ids.isEmpty()) {
            // This makes the next turn ask the new leader.
            out.ids.clear();
            out.askedNanos -= RETRY_NANOS;
        } else {
            failRound(RefusedException.of(EtcdError.LEADER_CHANGED));
        }
    }

    private void failRound(RefusedException reason) {
        Round failed = round;
        round = null;
        if (failed != null) {
            failed.readers.forEach(reader -> reader.barrier().failed(reason));
        }
    }

    private void expire(Round late, long nowNanos) {
        RefusedException reason = RefusedException.of(EtcdError.TIMEOUT);
        late.readers.removeIf(reader -> {
            if (reader.deadlineNanos() - nowNanos > 0) {
                return false;
            }
            failedReaders.increment();
            reader.barrier().failed(reason);
            return true;
        });
    }
}
