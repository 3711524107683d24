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
 * <p>Clients make the members' orders differ. So a start competes for a place only with those of at
 * least its own {@link Demand}. Otherwise each member could fill its places with replicas that wait
 * for the others.
 */
final class StartLimiter {
    /**
     * How long a start keeps its place, so that a group without a quorum does not keep the others
     * waiting.
     */
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * A start that is slow but under way keeps its place up to this many times as long, because
     * further starts would slow it even more.
     */
    static final int PATIENCES_MAX = 10;

    /** Who waits for a replica, in the order in which the replicas start. */
    enum Demand {
        /** A client of another member, whose replica runs already and needs a majority. */
        PEER,
        CLIENT,
        NOBODY
    }

    private static final class Start {
        final Demand demand;
        BooleanSupplier isUnderWay = () -> false;
        int patiences;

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
     * Whether the replica may start now. If not, the controller looks at it again when it may.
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
     * Starts only the replicas that somebody waits for, until the member's ports are open. Before
     * then, most clients cannot say what they need, and other starts would delay their ports.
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
        waiting.values().forEach(line -> line.remove(clusterId));
        await(clusterId, start);
        return start;
    }

    private void await(long clusterId, Start start) {
        tasks.after(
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
        waiting.forEach((demand, line) -> {
            while (!line.isEmpty() && hasRoom(demand)) {
                long next = line.getFirst();
                var _ = begin(next, demand);
                enqueue.accept(next);
            }
        });
    }
}
