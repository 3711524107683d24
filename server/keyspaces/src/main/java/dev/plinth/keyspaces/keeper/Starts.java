package dev.plinth.keyspaces.keeper;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * Lets only a few replicas start at a time. Hundreds of elections at once would take longer than
 * the election timeout, and so cause further ones. All members start their replicas in the same
 * order, so the few find each other.
 */
final class Starts {
    /** A group without a quorum must not keep the others waiting. */
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final int startingMax;
    private final Turns turns;
    private final LongConsumer look;
    private final Map<Long, Long> ticketsOfStarting = new HashMap<>();
    private final SequencedSet<Long> waiting = new LinkedHashSet<>();
    private long tickets;

    Starts(int startingMax, Turns turns, LongConsumer look) {
        this.startingMax = startingMax;
        this.turns = turns;
        this.look = look;
    }

    /** Whether the replica may start now. If not, the keeper looks at it again when it may. */
    boolean admits(long clusterId) {
        if (!ticketsOfStarting.containsKey(clusterId)) {
            if (ticketsOfStarting.size() >= startingMax) {
                waiting.add(clusterId);
                return false;
            }
            begin(clusterId);
        }
        return true;
    }

    private void begin(long clusterId) {
        long ticket = ++tickets;
        ticketsOfStarting.put(clusterId, ticket);
        turns.after(
                PATIENCE_NANOS,
                () -> {
                    if (ticketsOfStarting.getOrDefault(clusterId, 0L) == ticket) {
                        ended(clusterId);
                    }
                });
    }

    /** The replica serves. Further calls do nothing. */
    void ended(long clusterId) {
        if (ticketsOfStarting.remove(clusterId) != null && !waiting.isEmpty()) {
            long next = waiting.removeFirst();
            begin(next);
            look.accept(next);
        }
    }
}
