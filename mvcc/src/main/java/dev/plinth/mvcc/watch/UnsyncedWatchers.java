package dev.plinth.mvcc.watch;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;

/**
 * Queues the watchers of a {@link WatchHub} that have fallen behind, in the order in which they get
 * events from the history. Each watcher is in two queues: one for all watchers, and one for its
 * connection. The second lets users, and the connections of each user, take turns. Guarded by the
 * hub's lock.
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

    private static Owner ownerOf(Watcher watcher) {
        return watcher.stream.owner;
    }

    int size() {
        return all.size();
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
        return firstReady(all, countMax);
    }

    /**
     * Finds the next connection that has watchers which can take events, searching user by user,
     * and returns up to {@code countMax} of these watchers. That user and that connection then go
     * to the end of their queues.
     */
    List<Watcher> readyWatchersOfNextConnection(int countMax) {
        for (SequencedMap<Object, Set<Watcher>> connections : queuesByUser.values()) {
            for (Set<Watcher> connectionQueue : connections.values()) {
                List<Watcher> found = firstReady(connectionQueue, countMax);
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

    /** The first watchers of a queue that wait neither for heap nor for room in their stream. */
    private static List<Watcher> firstReady(Collection<Watcher> queue, int countMax) {
        List<Watcher> found = new ArrayList<>();
        for (Watcher watcher : queue) {
            if (found.size() == countMax) {
                break;
            }
            if (!watcher.waitsForHeap && (!watcher.waitsForRoom || !watcher.stream.isBlocked())) {
                found.add(watcher);
            }
        }
        return found;
    }
}
