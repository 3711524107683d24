package dev.plinth.keyspaces.routing;

import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Divides a member's client connections between their <em>owners</em>: the main store, each
 * keyspace, and the connections without a store. An owner gets another connection only while it
 * holds fewer than are still free. So a single owner gets about half of them. An owner without room
 * takes a connection from the keyspace that has the most, so all can reach equal shares. Not
 * thread-safe.
 */
final class ConnectionQuotas {
    /**
     * The owner of the main store's connections. The owner of a keyspace's connections is its
     * cluster ID, as a {@code Long}.
     */
    static final Object MAIN = "main";

    /** The owner of connections that are in their handshake, or refused. */
    static final Object UNROUTED = "unrouted";

    /** The file descriptors kept for a keyspace: its database, log, port and a transfer. */
    static final int FILES_PER_KEYSPACE = 12;

    /**
     * This many connections are allowed even if the keyspaces may need all descriptors, so that an
     * operator can still connect.
     */
    private static final int CONNECTIONS_MIN = 64;

    /**
     * Keyspaces must leave the connection limit divided by this to the main store and to
     * handshakes.
     */
    private static final int SPARED_PARTS = 16;

    private final Map<Object, Integer> counts = new HashMap<>();
    private final int filesMax;
    private final int heapMax;
    private int keptFiles;
    private int total;

    /**
     * @param filesMax how many connections the process has file descriptors for, if there are no
     *     keyspaces
     * @param heapMax how many connections it has memory for. This limit does not apply to the main
     *     store, just as in a cluster without keyspaces
     */
    ConnectionQuotas(int filesMax, int heapMax) {
        this.filesMax = filesMax;
        this.heapMax = heapMax;
    }

    void keepFilesFor(int keyspaces) {
        keptFiles = keyspaces * FILES_PER_KEYSPACE;
    }

    boolean hasRoom(Object owner) {
        int files = Math.max(filesMax - keptFiles, Math.min(filesMax, CONNECTIONS_MIN));
        int free = files - total;
        if (!owner.equals(MAIN)) {
            free = Math.min(free, heapMax - (total - count(MAIN)));
        }
        if (isKeyspace(owner)) {
            free -= Math.min(files, heapMax) / SPARED_PARTS;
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
    @Nullable Object richerThan(Object owner) {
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
