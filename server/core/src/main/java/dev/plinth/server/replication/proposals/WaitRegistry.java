package dev.plinth.server.replication.proposals;

import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.apply.Waiters;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * This member's proposals that wait until their entry is applied. Each is completed exactly once:
 * with its result, by its deadline, or when the server stops.
 *
 * <p>Any thread. The registry has sixteen parts with separate locks, so that socket threads and the
 * apply loop rarely wait for each other. No waiter is called with a lock held.
 */
public final class WaitRegistry implements Waiters {
    private static final int STRIPES = 16;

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
            stripe.add(new Waiting(proposal, startNanos, deadlineNanos));
        }
    }

    @Override
    public boolean isWaiting(long requestId) {
        Stripe stripe = stripe(requestId);
        synchronized (stripe) {
            return stripe.find(requestId) >= 0;
        }
    }

    /** Whether a proposal is waiting and its deadline has not passed. */
    boolean isInTime(long requestId, long nowNanos) {
        Stripe stripe = stripe(requestId);
        synchronized (stripe) {
            int at = stripe.find(requestId);
            Waiting waiting = at < 0 ? null : stripe.table[at];
            return waiting != null && waiting.deadlineNanos() - nowNanos > 0;
        }
    }

    @Override
    public void complete(long requestId, ApplyResult result) {
        Waiting waiting = take(requestId);
        if (waiting != null) {
            waiting.proposal().applied(result);
        }
    }

    /** Fails a proposal, if it is still waiting. */
    public void fail(long requestId, RefusedException reason) {
        Waiting waiting = take(requestId);
        if (waiting != null) {
            waiting.proposal().failed(reason);
        }
    }

    /**
     * Fails the proposals whose deadline has passed, and returns their number. {@code reason}
     * receives the start time of each.
     */
    public int expire(long nowNanos, LongFunction<RefusedException> reason) {
        List<Waiting> late = new ArrayList<>();
        for (Stripe stripe : stripes) {
            synchronized (stripe) {
                stripe.takeLate(nowNanos, late);
            }
        }
        for (Waiting waiting : late) {
            waiting.proposal().failed(reason.apply(waiting.startNanos()));
        }
        return late.size();
    }

    public void failAll(RefusedException reason) {
        List<Waiting> all = new ArrayList<>();
        for (Stripe stripe : stripes) {
            synchronized (stripe) {
                stripe.takeAll(all);
            }
        }
        all.forEach(waiting -> waiting.proposal().failed(reason));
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

    private @Nullable Waiting take(long requestId) {
        Stripe stripe = stripe(requestId);
        synchronized (stripe) {
            return stripe.remove(requestId);
        }
    }

    private Stripe stripe(long requestId) {
        return stripes[(int) requestId & (STRIPES - 1)];
    }

    private record Waiting(Proposal proposal, long startNanos, long deadlineNanos) {}

    /** A hash table with linear probing and backward-shift deletion, at most half full. */
    private static final class Stripe {
        private @Nullable Waiting[] table = new Waiting[64];
        private int count;

        int find(long id) {
            int at = home(id);
            while (true) {
                Waiting there = table[at];
                if (there == null) {
                    return -1;
                }
                if (there.proposal().requestId() == id) {
                    return at;
                }
                at = (at + 1) & (table.length - 1);
            }
        }

        void add(Waiting waiting) {
            if (2 * (count + 1) > table.length) {
                grow();
            }
            int at = home(waiting.proposal().requestId());
            while (table[at] != null) {
                at = (at + 1) & (table.length - 1);
            }
            table[at] = waiting;
            count++;
        }

        @Nullable Waiting remove(long id) {
            int at = find(id);
            if (at < 0) {
                return null;
            }
            Waiting removed = table[at];
            count--;
            int mask = table.length - 1;
            int hole = at;
            int next = (hole + 1) & mask;
            for (Waiting moved = table[next]; moved != null; moved = table[next]) {
                int wanted = home(moved.proposal().requestId());
                // A search for this entry begins at its home, so it may only move to a hole behind
                // that.
                if (((next - wanted) & mask) >= ((next - hole) & mask)) {
                    table[hole] = moved;
                    hole = next;
                }
                next = (next + 1) & mask;
            }
            table[hole] = null;
            return removed;
        }

        void takeLate(long nowNanos, List<Waiting> late) {
            int before = late.size();
            for (Waiting waiting : table) {
                if (waiting != null && waiting.deadlineNanos() - nowNanos <= 0) {
                    late.add(waiting);
                }
            }
            for (Waiting waiting : late.subList(before, late.size())) {
                remove(waiting.proposal().requestId());
            }
        }

        void takeAll(List<Waiting> all) {
            for (int i = 0; i < table.length; i++) {
                Waiting waiting = table[i];
                if (waiting != null) {
                    all.add(waiting);
                    table[i] = null;
                }
            }
            count = 0;
        }

        private void grow() {
            @Nullable Waiting[] old = table;
            table = new Waiting[old.length * 2];
            count = 0;
            for (Waiting waiting : old) {
                if (waiting != null) {
                    add(waiting);
                }
            }
        }

        /**
         * Where the search for an id begins. Spreads the ids, of which many only differ in a few
         * bits.
         */
        private int home(long id) {
            long mixed = id * 0x9E3779B97F4A7C15L;
            return (int) (mixed >>> 40) & (table.length - 1);
        }
    }
}
