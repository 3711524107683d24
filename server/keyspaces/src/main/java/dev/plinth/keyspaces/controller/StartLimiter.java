package dev.plinth.keyspaces.controller;

import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;

/**
 * Lets only a few replicas start at a time. Hundreds of elections at once would take longer than
 * the election timeout, and so cause further ones. All members start their replicas in the same
 * order, so the replicas of a group start at about the same time. Replicas that a client waits for
 * go first. A start that is under way holds one of a fixed number of <em>places</em>.
 *
 * <p>Waiting clients make the order differ between members. So a start counts only the places of
 * starts whose {@link Demand} is at least as urgent as its own. Otherwise each member could fill
 * its places with replicas that wait for the others.
 */
final class StartLimiter {
    /**
     * How long a start keeps its place, so that a group without a quorum does not keep the others
     * waiting.
     */
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * A start that is slow but under way keeps its place for up to this many periods of {@link
     * #PATIENCE_NANOS}, because further starts would slow it even more.
     */
    static final int PATIENCES_MAX = 10;

    /** Who waits for a replica. The most urgent demand comes first. */
    enum Demand {
        /** A client of another member, whose replica runs already and needs a majority. */
        PEER,

        /** A client of this member. */
        CLIENT,
        NOBODY
    }

    private static final class Start {
        final Demand demand;
        BooleanSupplier isUnderWay = () -> false;
        int periodsWaited;

        Start(Demand demand) {
            this.demand = demand;
        }
    }

    private final int startingMax;
    private final TaskQueue tasks;
    private final LongConsumer enqueue;
    private final Map<Long, Start> starting = new HashMap<>();
    private final Map<Demand, SequencedSet<Long>> waiting = new EnumMap<>(Demand.class);

    /** The keyspaces that wait for a place or have one. Other threads read this set. */
    private final Set<Long> pending = ConcurrentHashMap.newKeySet();

    private boolean arePortsOpen = true;

    StartLimiter(int startingMax, TaskQueue tasks, LongConsumer enqueue) {
        this.startingMax = startingMax;
        this.tasks = tasks;
        this.enqueue = enqueue;
        for (Demand demand : Demand.values()) {
            waiting.put(demand, new LinkedHashSet<>());
        }
    }

    /**
     * Gives a replica a place if there is room, and returns whether it has one. If not, the replica
     * is queued, and the controller looks at it again when it gets a place.
     *
     * @param isUnderWay whether its start still makes progress, and does not wait for absent
     *     members
     */
    boolean admits(long clusterId, Demand demand, BooleanSupplier isUnderWay) {
        Start start = starting.get(clusterId);
        if (start == null) {
            pending.add(clusterId);
            if (!hasRoom(demand)) {
                Objects.requireNonNull(waiting.get(demand)).add(clusterId);
                return false;
            }
            start = begin(clusterId, demand);
        }
        start.isUnderWay = isUnderWay;
        return true;
    }

    /** Whether a replica waits for a place or has one. Any thread. */
    boolean isPending(long clusterId) {
        return pending.contains(clusterId);
    }

    /**
     * Admits only the replicas that somebody waits for, until the member's ports are open or a time
     * limit has passed. While the ports are closed, most clients cannot ask for their keyspace, and
     * starting other replicas would delay the opening.
     */
    void awaitPorts(CompletionStage<Void> open) {
        arePortsOpen = false;
        Runnable resume =
                () -> {
                    arePortsOpen = true;
                    fillPlaces();
                };
        var _ = open.whenComplete((_, _) -> tasks.post(resume));
        tasks.after(PATIENCES_MAX * PATIENCE_NANOS, resume);
    }

    private boolean hasRoom(Demand demand) {
        if (demand == Demand.NOBODY && !arePortsOpen) {
            return false;
        }
        return starting.values().stream().filter(each -> each.demand.compareTo(demand) <= 0).count()
                < startingMax;
    }

    private Start begin(long clusterId, Demand demand) {
        Start start = new Start(demand);
        starting.put(clusterId, start);
        waiting.values().forEach(queue -> queue.remove(clusterId));
        scheduleTimeout(clusterId, start);
        return start;
    }

    private void scheduleTimeout(long clusterId, Start start) {
        tasks.after(
                PATIENCE_NANOS,
                () -> {
                    if (!start.equals(starting.get(clusterId))) {
                        return;
                    }
                    if (++start.periodsWaited < PATIENCES_MAX && start.isUnderWay.getAsBoolean()) {
                        scheduleTimeout(clusterId, start);
                    } else {
                        ended(clusterId);
                    }
                });
    }

    /**
     * Frees the place of a start, because the replica serves or its time is up. Further calls do
     * nothing.
     */
    void ended(long clusterId) {
        if (starting.remove(clusterId) == null) {
            return;
        }
        pending.remove(clusterId);
        fillPlaces();
    }

    private void fillPlaces() {
        waiting.forEach((demand, queue) -> {
            while (!queue.isEmpty() && hasRoom(demand)) {
                long next = queue.getFirst();
                var _ = begin(next, demand);
                enqueue.accept(next);
            }
        });
    }
}
