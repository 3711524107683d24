package dev.plinth.keyspaces.entrance;

import java.util.HashMap;
import java.util.Map;

/**
 * Divides a member's connections. Each owner may hold as many as are still free. So one alone gets
 * half of them, and greedy owners always leave some for the next. Not thread-safe.
 */
final class Shares {
    /** The owner of the main store's connections. A keyspace's is its cluster ID. */
    static final Object MAIN = "main";

    /** The owner of connections that are in their handshake, or refused. */
    static final Object STRANGERS = "strangers";

    /** The file descriptors kept for a keyspace: its database, log, port and a transfer. */
    static final int FILES_PER_KEYSPACE = 12;

    /** Remains even if the keyspaces may need all descriptors, so that an operator gets in. */
    private static final int CONNECTIONS_MIN = 64;

    private final Map<Object, Integer> counts = new HashMap<>();
    private final int filesMax;
    private final int heapMax;
    private int keptFiles;
    private int total;

    /**
     * @param filesMax the connections for which the process has descriptors, without keyspaces
     * @param heapMax those for which it has memory. This does not bind the main store, as it does
     *     not in a cluster without keyspaces
     */
    Shares(int filesMax, int heapMax) {
        this.filesMax = filesMax;
        this.heapMax = heapMax;
    }

    void keepFilesFor(int keyspaces) {
        keptFiles = keyspaces * FILES_PER_KEYSPACE;
    }

    boolean hasRoom(Object owner) {
        int free = Math.max(filesMax - keptFiles, Math.min(filesMax, CONNECTIONS_MIN)) - total;
        if (!owner.equals(MAIN)) {
            free = Math.min(free, heapMax - (total - count(MAIN)));
        }
        return count(owner) < free;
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
