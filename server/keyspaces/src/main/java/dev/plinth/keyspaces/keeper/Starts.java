package dev.plinth.keyspaces.keeper;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;

/**
 * Lets only a few replicas start at a time. Hundreds of elections at once would take longer than
 * the election timeout, and so cause further ones. All members start their replicas in the same
 * order, so the few find each other.
 */
final class Starts {
    /** A group without a quorum must not keep the others waiting. */
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * A start that is only slow gets this many times as long, because more would slow it further.
     */
    static final int PATIENCES_MAX = 10;

    private static final class Start {
        BooleanSupplier isUnderWay = () -> false;
        int patiences;
    }

    private final int startingMax;
    private final Turns turns;
    private final LongConsumer look;
    private final Map<Long, Start> starting = new HashMap<>();
    private final SequencedSet<Long> waiting = new LinkedHashSet<>();

    Starts(int startingMax, Turns turns, LongConsumer look) {
        this.startingMax = startingMax;
        this.turns = turns;
        this.look = look;
    }

    /**
     * Whether the replica may start now. If not, the keeper looks at it again when it may.
     *
     * @param isUnderWay whether its start needs nothing but time
     */
    boolean admits(long clusterId, BooleanSupplier isUnderWay) {
        Start start = starting.get(clusterId);
        if (start == null) {
            if (starting.size() >= startingMax) {
                waiting.add(clusterId);
                return false;
            }
            start = begin(clusterId);
        }
        start.isUnderWay = isUnderWay;
        return true;
    }

    private Start begin(long clusterId) {
        Start start = new Start();
        starting.put(clusterId, start);
        await(clusterId, start);
        return start;
    }

    private void await(long clusterId, Start start) {
        turns.after(
                PATIENCE_NANOS,
                () -> {
                    if (!start.equals(starting.get(clusterId))) {
                        return;
                    }
                    if (++start.patiences < PATIENCES_MAX && start.isUnderWay.getAsBoolean()) {
                        await(clusterId, start);
                    } else {
                        ended(clusterId);
                    }
                });
    }

    /** The replica serves. Further calls do nothing. */
    void ended(long clusterId) {
        if (starting.remove(clusterId) != null && !waiting.isEmpty()) {
            long next = waiting.removeFirst();
            var _ = begin(next);
            look.accept(next);
        }
    }
}
