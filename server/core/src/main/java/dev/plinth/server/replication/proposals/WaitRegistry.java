package dev.plinth.server.replication.proposals;

import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.apply.Waiters;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * This member's proposals that wait until their entry is applied. Each is completed exactly once:
 * with its result, by its deadline, or when the server stops.
 *
 * <p>An <em>attempt</em> begins when a proposal is passed to raft. If the attempt is <em>bound</em>
 * to a term, the entry can enter the log only in that term, so the proposal can safely be repeated
 * in a later one.
 *
 * <p>Any thread. The registry has sixteen stripes with separate locks, so that socket threads and
 * the apply loop rarely wait for each other. No waiter is called with a lock held.
 */
public final class WaitRegistry implements Waiters {
    /**
     * The term that is recorded while a proposal has no attempt, or its attempt is bound to no
     * term.
     */
    static final long ANY_TERM = 0;

    private static final int STRIPES = 16;
    private static final int SLOTS_MIN = 8;

    private final Stripe[] stripes = new Stripe[STRIPES];

    public WaitRegistry() {
        for (int i = 0; i < STRIPES; i++) {
            stripes[i] = new Stripe();
        }
    }

    /** Registers a proposal. There must not be another one with its id. */
    public void register(Proposal proposal, long startNanos, long deadlineNanos) {
        Stripe stripe = stripe(proposal.requestId());
        synchronized (stripe) {
            stripe.add(proposal, startNanos, deadlineNanos, ANY_TERM);
        }
    }

    @Override
    public boolean isWaiting(long requestId) {
        Stripe stripe = stripe(requestId);
        synchronized (stripe) {
            return stripe.findSlot(requestId) >= 0;
        }
    }

    @Override
    public boolean hasMemoryForResponse(long requestId, long bytes) {
        Stripe stripe = stripe(requestId);
        Proposal waiting;
        synchronized (stripe) {
            int at = stripe.findSlot(requestId);
            waiting = at < 0 ? null : stripe.table[at];
        }
        return waiting != null && waiting.hasMemoryForResponse(bytes);
    }

    /**
     * Notes that a proposal is about to be passed to raft. Returns false if the proposal no longer
     * waits or its deadline has passed; the caller must then not propose it.
     *
     * @param term the only term in which it can enter the log, or {@link #ANY_TERM}
     */
    boolean beginAttempt(long requestId, long term, long nowNanos) {
        Stripe stripe = stripe(requestId);
        synchronized (stripe) {
            int at = stripe.findSlot(requestId);
            if (at < 0 || stripe.deadlines[at] - nowNanos <= 0) {
                return false;
            }
            stripe.terms[at] = term;
            return true;
        }
    }

    /**
     * Ends the attempts that were bound to a term before this one, and returns their proposals,
     * oldest first. They go on waiting.
     */
    List<Proposal> endAttemptsBefore(long term) {
        List<TimedProposal> ended = new ArrayList<>();
        for (Stripe stripe : stripes) {
            synchronized (stripe) {
                stripe.endAttemptsBefore(term, ended);
            }
        }
        ended.sort(Comparator.comparingLong(TimedProposal::startNanos));
        return ended.stream().map(TimedProposal::proposal).toList();
    }

    @Override
    public void complete(long requestId, ApplyResult result) {
        Proposal waiting = take(requestId);
        if (waiting != null) {
            waiting.applied(result);
        }
    }

    /** Fails a proposal, if it is still waiting. */
    public void fail(long requestId, RefusedException reason) {
        Proposal waiting = take(requestId);
        if (waiting != null) {
            waiting.failed(reason);
        }
    }

    /**
     * Fails the proposals whose deadline has passed, and returns their number. {@code reason}
     * creates the error for each, from the proposal's start time.
     */
    public int expire(long nowNanos, LongFunction<RefusedException> reason) {
        List<TimedProposal> late = new ArrayList<>();
        for (Stripe stripe : stripes) {
            synchronized (stripe) {
                stripe.takeExpired(nowNanos, late);
            }
        }
        for (TimedProposal waiting : late) {
            waiting.proposal().failed(reason.apply(waiting.startNanos()));
        }
        return late.size();
    }

    public void failAll(RefusedException reason) {
        List<Proposal> all = new ArrayList<>();
        for (Stripe stripe : stripes) {
            synchronized (stripe) {
                stripe.takeAll(all);
            }
        }
        all.forEach(waiting -> waiting.failed(reason));
    }

    public int size() {
        int size = 0;
        for (Stripe stripe : stripes) {
            synchronized (stripe) {
                size += stripe.count;
            }
        }
        return size;
    }

    /** Shrinks the empty hash tables that a burst of proposals has enlarged. */
    public void shrink() {
        for (Stripe stripe : stripes) {
            synchronized (stripe) {
                if (stripe.count == 0 && stripe.table.length > SLOTS_MIN) {
                    stripe.resize(SLOTS_MIN);
                }
            }
        }
    }

    private @Nullable Proposal take(long requestId) {
        Stripe stripe = stripe(requestId);
        synchronized (stripe) {
            return stripe.remove(requestId);
        }
    }

    private Stripe stripe(long requestId) {
        return stripes[(int) requestId & (STRIPES - 1)];
    }

    private record TimedProposal(Proposal proposal, long startNanos) {}

    /** A hash table with linear probing and backward-shift deletion, at most half full. */
    private static final class Stripe {
        private @Nullable Proposal[] table = new Proposal[SLOTS_MIN];
        private long[] starts = new long[table.length];
        private long[] deadlines = new long[table.length];
        private long[] terms = new long[table.length];
        private int count;

        int findSlot(long id) {
            int at = homeSlot(id);
            while (true) {
                Proposal there = table[at];
                if (there == null) {
                    return -1;
                }
                if (there.requestId() == id) {
                    return at;
                }
                at = (at + 1) & (table.length - 1);
            }
        }

        void add(Proposal proposal, long startNanos, long deadlineNanos, long term) {
            if (2 * (count + 1) > table.length) {
                resize(2 * table.length);
            }
            int at = homeSlot(proposal.requestId());
            while (table[at] != null) {
                at = (at + 1) & (table.length - 1);
            }
            table[at] = proposal;
            starts[at] = startNanos;
            deadlines[at] = deadlineNanos;
            terms[at] = term;
            count++;
        }

        @Nullable Proposal remove(long id) {
            int at = findSlot(id);
            if (at < 0) {
                return null;
            }
            Proposal removed = table[at];
            count--;
            int mask = table.length - 1;
            int hole = at;
            int next = (hole + 1) & mask;
            for (Proposal candidate = table[next]; candidate != null; candidate = table[next]) {
                int home = homeSlot(candidate.requestId());
                // A search for this entry begins at its home slot, so it may only move to a hole
                // between that slot and its current one.
                if (((next - home) & mask) >= ((next - hole) & mask)) {
                    table[hole] = candidate;
                    starts[hole] = starts[next];
                    deadlines[hole] = deadlines[next];
                    terms[hole] = terms[next];
                    hole = next;
                }
                next = (next + 1) & mask;
            }
            table[hole] = null;
            return removed;
        }

        /** Moves the proposals whose deadline has passed to {@code late}. */
        void takeExpired(long nowNanos, List<TimedProposal> late) {
            int before = late.size();
            for (int i = 0; count > 0 && i < table.length; i++) {
                Proposal waiting = table[i];
                if (waiting != null && deadlines[i] - nowNanos <= 0) {
                    late.add(new TimedProposal(waiting, starts[i]));
                }
            }
            for (int i = before; i < late.size(); i++) {
                remove(late.get(i).proposal().requestId());
            }
        }

        /**
         * Ends the attempts bound to an earlier term, and adds their proposals to {@code ended}.
         */
        void endAttemptsBefore(long term, List<TimedProposal> ended) {
            for (int i = 0; count > 0 && i < table.length; i++) {
                Proposal waiting = table[i];
                if (waiting != null && terms[i] != ANY_TERM && terms[i] < term) {
                    terms[i] = ANY_TERM;
                    ended.add(new TimedProposal(waiting, starts[i]));
                }
            }
        }

        void takeAll(List<Proposal> all) {
            for (int i = 0; i < table.length; i++) {
                Proposal waiting = table[i];
                if (waiting != null) {
                    all.add(waiting);
                    table[i] = null;
                }
            }
            count = 0;
        }

        private void resize(int slots) {
            @Nullable Proposal[] old = table;
            long[] oldStarts = starts;
            long[] oldDeadlines = deadlines;
            long[] oldTerms = terms;
            table = new Proposal[slots];
            starts = new long[table.length];
            deadlines = new long[table.length];
            terms = new long[table.length];
            count = 0;
            for (int i = 0; i < old.length; i++) {
                Proposal waiting = old[i];
                if (waiting != null) {
                    add(waiting, oldStarts[i], oldDeadlines[i], oldTerms[i]);
                }
            }
        }

        /**
         * Where the search for an id begins. Spreads the ids, of which many only differ in a few
         * bits.
         */
        private int homeSlot(long id) {
            long mixed = id * 0x9E3779B97F4A7C15L;
            return (int) (mixed >>> 40) & (table.length - 1);
        }
    }
}
