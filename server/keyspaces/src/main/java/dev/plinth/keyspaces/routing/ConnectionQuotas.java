package dev.plinth.keyspaces.routing;

import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Divides a member's client connections between their <em>owners</em>: the main store, each
 * keyspace, and one owner for all connections that are not routed to a store. An owner gets another
 * connection only while its count is below the number of free connections. So a single owner can
 * get about half of all. An owner that has reached its limit takes a connection from the keyspace
 * that has the most, so all can reach equal shares. Not thread-safe.
 */
final class ConnectionQuotas {
    /**
     * The owner of the main store's connections. The owner of a keyspace's connections is its
     * cluster ID, as a {@code Long}.
     */
    static final Object MAIN = "main";

    /** The owner of connections that are in their handshake, or refused. */
    static final Object UNROUTED = "unrouted";

    /** The file descriptors reserved for a keyspace: its database, log, port and a transfer. */
    static final int FILES_PER_KEYSPACE = 12;

    /**
     * This many connections are allowed even if the keyspaces may need all descriptors, so that an
     * operator can still connect.
     */
    private static final int CONNECTIONS_MIN = 64;

    /**
     * Keyspaces must leave a sixteenth of the connection limit to the main store and to handshakes.
     */
    private static final int RESERVED_DIVISOR = 16;

    private final Map<Object, Integer> counts = new HashMap<>();
    private final int connectionsMaxByFiles;
    private final int connectionsMaxByHeap;
    private int reservedDescriptors;
    private int total;

    /**
     * @param connectionsMaxByFiles how many connections the process has file descriptors for, if
     *     there are no keyspaces
     * @param connectionsMaxByHeap how many connections it has memory for. This limit does not apply
     *     to the main store, just as in a cluster without keyspaces
     */
    ConnectionQuotas(int connectionsMaxByFiles, int connectionsMaxByHeap) {
        this.connectionsMaxByFiles = connectionsMaxByFiles;
        this.connectionsMaxByHeap = connectionsMaxByHeap;
    }

    void reserveDescriptorsFor(int keyspaces) {
        reservedDescriptors = keyspaces * FILES_PER_KEYSPACE;
    }

    boolean hasRoom(Object owner) {
        int limitByFiles =
                Math.max(
                        connectionsMaxByFiles - reservedDescriptors,
                        Math.min(connectionsMaxByFiles, CONNECTIONS_MIN));
        int free = limitByFiles - total;
        if (!owner.equals(MAIN)) {
            free = Math.min(free, connectionsMaxByHeap - (total - count(MAIN)));
        }
        if (isKeyspace(owner)) {
            free -= Math.min(limitByFiles, connectionsMaxByHeap) / RESERVED_DIVISOR;
        }
        return count(owner) < free;
    }

    private static boolean isKeyspace(Object owner) {
        return !owner.equals(MAIN) && !owner.equals(UNROUTED);
    }

    /**
     * Returns the keyspace with the most connections, if it has at least two more than {@code
     * owner}; otherwise null.
     */
    @Nullable Object keyspaceWithMoreThan(Object owner) {
        int least = count(owner) + 2;
        return counts.entrySet().stream()
                .filter(entry -> entry.getValue() >= least && isKeyspace(entry.getKey()))
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(null);
    }

    int count(Object owner) {
        return counts.getOrDefault(owner, 0);
    }

    void add(Object owner) {
        counts.merge(owner, 1, Integer::sum);
        total++;
    }

    void remove(Object owner) {
        counts.computeIfPresent(owner, (_, count) -> count == 1 ? null : count - 1);
        total--;
    }
}
