package dev.plinth.mvcc.watch;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;

/**
 * Queues the watchers of a {@link WatchHub} that have fallen behind, in the order in which they get
 * events from the history. Each watcher is in two queues: one for all watchers, and one for its
 * connection. The second lets users, and the connections of each user, take turns.
 *
 * <p>A search that meets a watcher whose stream is full <em>parks</em> it outside the queues, so
 * that later searches need not pass it again. Guarded by the hub's lock, except {@link #resumed}.
 */
final class UnsyncedWatchers {
    /** The user and the connection that a watch stream belongs to. */
    record Owner(Object user, Object connection) {}

    /** The owner of all streams that were opened without a user and a connection. */
    static final Owner ANONYMOUS = new Owner(new Object(), new Object());

    private final Set<Watcher> all = new LinkedHashSet<>();

    /**
     * The queue of each connection, by user and then by connection, in the order of their turns.
     */
    private final SequencedMap<Object, SequencedMap<Object, Set<Watcher>>> queuesByUser =
            new LinkedHashMap<>();

    private final Map<WatchStream, SequencedSet<Watcher>> parked = new HashMap<>();
    private int parkedCount;

    /**
     * The streams that have got room, and may have parked watchers. They keep their order, so that
     * a simulated run can be repeated.
     */
    private final Set<WatchStream> resumedStreams =
            Collections.synchronizedSet(new LinkedHashSet<>());

    /** How many watchers searches have looked at. Tests measure the work with it. */
    long examinedWatchers;

    private static Owner ownerOf(Watcher watcher) {
        return watcher.stream.owner;
    }

    int size() {
        return all.size() + parkedCount;
    }

    void add(Watcher watcher) {
        Owner owner = ownerOf(watcher);
        all.add(watcher);
        queuesByUser
                .computeIfAbsent(owner.user(), _ -> new LinkedHashMap<>())
                .computeIfAbsent(owner.connection(), _ -> new LinkedHashSet<>())
                .add(watcher);
    }

    void remove(Watcher watcher) {
        if (!all.remove(watcher)) {
            removeParked(watcher);
            return;
        }
        Owner owner = ownerOf(watcher);
        Map<Object, Set<Watcher>> connections = connectionsOf(owner);
        Set<Watcher> connectionQueue = queueOf(owner);
        connectionQueue.remove(watcher);
        if (connectionQueue.isEmpty()) {
            connections.remove(owner.connection());
        }
        if (connections.isEmpty()) {
            queuesByUser.remove(owner.user());
        }
    }

    private void removeParked(Watcher watcher) {
        Set<Watcher> ofStream = parked.get(watcher.stream);
        if (ofStream != null && ofStream.remove(watcher)) {
            parkedCount--;
            if (ofStream.isEmpty()) {
                parked.remove(watcher.stream);
            }
        }
    }

    private void park(Watcher watcher) {
        remove(watcher);
        parked.computeIfAbsent(watcher.stream, _ -> new LinkedHashSet<>()).add(watcher);
        parkedCount++;
    }

    /** Notes that a stream has room again. Any thread may call this, without the lock. */
    void resumed(WatchStream stream) {
        resumedStreams.add(stream);
    }

    /**
     * Queues the parked watchers of streams that have room again, but only as many of each as one
     * search can return. The stream may be full again after these.
     */
    private void unpark(int countMax) {
        for (WatchStream stream : List.copyOf(resumedStreams)) {
            // Remove it before asking whether it is blocked, so that no later call gets lost.
            resumedStreams.remove(stream);
            SequencedSet<Watcher> ofStream = parked.get(stream);
            if (ofStream == null || stream.isBlocked()) {
                continue;
            }
            for (int i = 0; i < countMax && !ofStream.isEmpty(); i++) {
                Watcher watcher = ofStream.getFirst();
                removeParked(watcher);
                add(watcher);
            }
            if (!ofStream.isEmpty()) {
                resumedStreams.add(stream);
            }
        }
    }

    /**
     * Moves a watcher to the end of both its queues. Its user and its connection keep their places.
     */
    void moveToEnd(Watcher watcher) {
        all.remove(watcher);
        all.add(watcher);
        Set<Watcher> connectionQueue = queueOf(ownerOf(watcher));
        connectionQueue.remove(watcher);
        connectionQueue.add(watcher);
    }

    private SequencedMap<Object, Set<Watcher>> connectionsOf(Owner owner) {
        return Objects.requireNonNull(queuesByUser.get(owner.user()));
    }

    private Set<Watcher> queueOf(Owner owner) {
        return Objects.requireNonNull(connectionsOf(owner).get(owner.connection()));
    }

    /** The first watchers that can take events, whoever owns them. */
    List<Watcher> readyWatchers(int countMax) {
        unpark(countMax);
        List<Watcher> blocked = new ArrayList<>();
        List<Watcher> found = firstReady(all, countMax, blocked);
        blocked.forEach(this::park);
        return found;
    }

    /**
     * Finds the next connection that has watchers which can take events, searching user by user,
     * and returns up to {@code countMax} of these watchers. That user and that connection then go
     * to the end of their queues.
     */
    List<Watcher> readyWatchersOfNextConnection(int countMax) {
        unpark(countMax);
        List<Watcher> blocked = new ArrayList<>();
        List<Watcher> found = firstReadyOfNextConnection(countMax, blocked);
        blocked.forEach(this::park);
        return found;
    }

    private List<Watcher> firstReadyOfNextConnection(int countMax, List<Watcher> blocked) {
        for (SequencedMap<Object, Set<Watcher>> connections : queuesByUser.values()) {
            for (Set<Watcher> connectionQueue : connections.values()) {
                List<Watcher> found = firstReady(connectionQueue, countMax, blocked);
                if (!found.isEmpty()) {
                    Owner owner = ownerOf(found.getFirst());
                    connections.putLast(owner.connection(), connectionQueue);
                    queuesByUser.putLast(owner.user(), connections);
                    return found;
                }
            }
        }
        return List.of();
    }

    /**
     * The first watchers of a queue that wait neither for heap nor for room in their stream.
     *
     * @param blocked receives the watchers before them that wait only for room
     */
    private List<Watcher> firstReady(
            Collection<Watcher> queue, int countMax, List<Watcher> blocked) {
        List<Watcher> found = new ArrayList<>();
        for (Watcher watcher : queue) {
            if (found.size() == countMax) {
                break;
            }
            examinedWatchers++;
            if (!watcher.waitsForHeap) {
                (watcher.waitsForRoom && watcher.stream.isBlocked() ? blocked : found).add(watcher);
            }
        }
        return found;
    }
}
