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
 * go first. A start that is under way holds one of a fixed number of slots.
 *
 * <p>Waiting clients make the order differ between members, so each member could fill its slots
 * with replicas that wait for the other members. To prevent that, a start ignores the slots that
 * are held for a less urgent {@link Demand}.
 */
final class StartLimiter {
    /**
     * How long a start keeps its slot, so that a group without a quorum does not keep the others
     * waiting.
     */
    static final long SLOT_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * A start that is slow but makes progress keeps its slot for up to this many periods of {@link
     * #SLOT_PERIOD_NANOS}, because further starts would slow it even more.
     */
    static final int SLOT_PERIODS_MAX = 10;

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
        BooleanSupplier makesProgress = () -> false;
        int periodsWaited;

        Start(Demand demand) {
            this.demand = demand;
        }
    }

    private final int startingMax;
    private final TaskQueue tasks;
    private final LongConsumer requestReconcile;
    private final Map<Long, Start> starting = new HashMap<>();
    private final Map<Demand, SequencedSet<Long>> waiting = new EnumMap<>(Demand.class);

    /** The keyspaces that wait for a slot or have one. Other threads read this set. */
    private final Set<Long> pending = ConcurrentHashMap.newKeySet();

    private boolean admitsUndemanded = true;

    StartLimiter(int startingMax, TaskQueue tasks, LongConsumer requestReconcile) {
        this.startingMax = startingMax;
        this.tasks = tasks;
        this.requestReconcile = requestReconcile;
        for (Demand demand : Demand.values()) {
            waiting.put(demand, new LinkedHashSet<>());
        }
    }

    /**
     * Gives a replica a slot if one is free, and returns whether it has one. If not, the replica is
     * queued, and the controller looks at it again when it gets a slot.
     *
     * @param makesProgress whether its start still makes progress, and does not wait for absent
     *     members
     */
    boolean acquireOrQueue(long clusterId, Demand demand, BooleanSupplier makesProgress) {
        Start start = starting.get(clusterId);
        if (start == null) {
            pending.add(clusterId);
            if (!hasRoom(demand)) {
                Objects.requireNonNull(waiting.get(demand)).add(clusterId);
                return false;
            }
            start = grantSlot(clusterId, demand);
        }
        start.makesProgress = makesProgress;
        return true;
    }

    /** Whether a replica waits for a slot or has one. Any thread. */
    boolean isPending(long clusterId) {
        return pending.contains(clusterId);
    }

    /**
     * Admits only the replicas that somebody waits for, until the member's ports are open or a time
     * limit has passed. While the ports are closed, most clients cannot ask for their keyspace, and
     * starting other replicas would delay the opening.
     */
    void admitOnlyDemandedUntil(CompletionStage<Void> portsOpen) {
        admitsUndemanded = false;
        Runnable resume =
                () -> {
                    admitsUndemanded = true;
                    fillFreeSlots();
                };
        var _ = portsOpen.whenComplete((_, _) -> tasks.post(resume));
        tasks.schedule(SLOT_PERIODS_MAX * SLOT_PERIOD_NANOS, resume);
    }

    private boolean hasRoom(Demand demand) {
        if (demand == Demand.NOBODY && !admitsUndemanded) {
            return false;
        }
        return starting.values().stream().filter(each -> each.demand.compareTo(demand) <= 0).count()
                < startingMax;
    }

    private Start grantSlot(long clusterId, Demand demand) {
        Start start = new Start(demand);
        starting.put(clusterId, start);
        waiting.values().forEach(queue -> queue.remove(clusterId));
        scheduleTimeout(clusterId, start);
        return start;
    }

    private void scheduleTimeout(long clusterId, Start start) {
        tasks.schedule(
                SLOT_PERIOD_NANOS,
                () -> {
                    if (!start.equals(starting.get(clusterId))) {
                        return;
                    }
                    if (++start.periodsWaited < SLOT_PERIODS_MAX
                            && start.makesProgress.getAsBoolean()) {
                        scheduleTimeout(clusterId, start);
                    } else {
                        release(clusterId);
                    }
                });
    }

    /**
     * Frees the slot of a start, because the replica serves or its time is up. Further calls do
     * nothing.
     */
    void release(long clusterId) {
        if (starting.remove(clusterId) == null) {
            return;
        }
        pending.remove(clusterId);
        fillFreeSlots();
    }

    private void fillFreeSlots() {
        waiting.forEach((demand, queue) -> {
            while (!queue.isEmpty() && hasRoom(demand)) {
                long next = queue.getFirst();
                var _ = grantSlot(next, demand);
                requestReconcile.accept(next);
            }
        });
    }
}
