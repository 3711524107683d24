package dev.plinth.server.memory;

/**
 * Divides a member's memory. Every limit that depends on the size of the heap or of the container
 * comes from here, so that they add up:
 *
 * <pre>
 *  container = heap + process + 2 x index
 *  heap      = headroom + log + forwarded proposals + shared
 *  shared    = leases + watchers + requests (+ calls, settings and tokens of keyspaces)
 * </pre>
 *
 * <p>The <i>headroom</i> is the heap that no limit hands out. The <i>log</i> is the raft entries
 * that are kept in memory, and a <i>tenant</i> is a keyspace. The <i>budget</i> is the most memory
 * for the requests and responses of clients. Requests may use the shared part that leases and
 * watchers do not occupy, up to the budget. So leases, watchers and requests can each be large, but
 * not all at once. The sums hold for containers of at least 256 MiB.
 */
public record MemoryPlan(long heapBytes) {
    /** The JVM's code, classes and threads, the network's buffers, and a little page cache. */
    static final long PROCESS_BYTES = 128L << 20;

    /**
     * A key index of this size is allowed on any machine. So a member with a smaller index need not
     * find out the machine's memory.
     */
    public static final long INDEX_BYTES_MIN = 8L << 20;

    /** Leases and watchers leave this much of the shared part to requests. */
    public static final long REQUEST_BYTES_MIN = 8L << 20;

    /**
     * The log, each queue of proposals, and a connection's unread responses each get an eighth of
     * the heap.
     */
    private static final int HEAP_DIVISOR = 8;

    private static final int LEASE_HEAP_DIVISOR = 3;
    private static final int TENANT_CALL_DIVISOR = 5;
    private static final long HEADROOM_BYTES_MIN = 32L << 20;
    private static final long SHARED_BYTES_MIN = 16L << 20;
    private static final long CONNECTION_BYTES_MIN = 16L << 20;
    private static final int CONNECTIONS_MIN = 1024;
    private static final int CONNECTION_HEAP_DIVISOR = 16;
    private static final long INDEX_REBUILD_BYTES_MAX = 128L << 20;

    /** From this size of the heap on, the store's buffers have their full sizes. */
    private static final long FULL_BUFFERS_HEAP_BYTES = 512L << 20;

    /**
     * A call costs about 6 KiB, plus up to 4 KiB for its headers and up to 8 KiB for data that its
     * client has not read. With this share per stream, one connection cannot fill the heap.
     */
    private static final long HEAP_BYTES_PER_STREAM = 32 << 10;

    /**
     * The heap that is planned for each connection. A connection with TLS and an open watch takes 9
     * KiB. TLS needs 7 KiB more in native memory, and the network's buffers hold up to 8 KiB of
     * unread data, which no limit counts.
     */
    static final long BYTES_PER_CONNECTION = 10 << 10;

    /** What applying one operation may take: its decoded form, its changes and its result. */
    private static final long HEAP_BYTES_PER_TXN_ITEM = 1 << 10;

    public static MemoryPlan ofProcess() {
        return new MemoryPlan(Runtime.getRuntime().maxMemory());
    }

    /**
     * The heap that is left for new objects, connections, the write buffer and the member's own
     * structures.
     */
    long headroomBytes() {
        return Math.max(HEADROOM_BYTES_MIN, heapBytes / HEAP_DIVISOR);
    }

    /**
     * The limit for the log in memory: first the entries that are not applied yet, then those for
     * slow followers.
     */
    public long logBytes() {
        return heapBytes / HEAP_DIVISOR;
    }

    /**
     * The limit for the proposals of other members that wait for the log. This member's own
     * proposals have the same limit, and are part of the budget.
     */
    public long proposalBytes() {
        return heapBytes / HEAP_DIVISOR;
    }

    /** The limit for leases, watchers and requests together. */
    public long sharedBytes() {
        return Math.max(
                SHARED_BYTES_MIN, heapBytes - headroomBytes() - logBytes() - proposalBytes());
    }

    /** The budget for requests, unless a flag sets another one. */
    public long budgetBytes() {
        return Math.clamp(heapBytes / 2, SHARED_BYTES_MIN, sharedBytes());
    }

    /** The limit for leases and their keys. */
    public long leaseBytes() {
        return Math.min(heapBytes / LEASE_HEAP_DIVISOR, sharedBytes() - REQUEST_BYTES_MIN);
    }

    /**
     * The limit for the key index, which is in native memory. It is half of the memory that remains
     * after the heap and {@link #PROCESS_BYTES}, because the index's free blocks can take as much
     * again. At most half of the memory is subtracted for the heap, because a larger heap does not
     * fill up.
     *
     * @param memoryBytes the memory of the machine or the container
     */
    public long indexBytes(long memoryBytes) {
        long rest = memoryBytes - Math.min(heapBytes, memoryBytes / 2) - PROCESS_BYTES;
        return Math.max(INDEX_BYTES_MIN, rest / 2);
    }

    /**
     * How many compares and operations one transaction may have, including nested ones. Each member
     * decodes and applies one entry at a time, and takes the memory for that from its headroom.
     */
    public int txnItemsMax() {
        return Math.clamp(headroomBytes() / HEAP_BYTES_PER_TXN_ITEM, 0, Integer.MAX_VALUE);
    }

    /** The limit for the main store's users, roles, alarms and quotas of prefixes. */
    public long settingBytes() {
        return heapBytes / HEAP_DIVISOR;
    }

    /** The limit for the main store's simple tokens. */
    public long tokenBytes() {
        return heapBytes / HEAP_DIVISOR;
    }

    /** How much of the budget the unread responses of one connection may take. */
    public long unreadBytesPerConnection() {
        return heapBytes / HEAP_DIVISOR;
    }

    /** How many calls one connection may have open. */
    public long streamsMax() {
        return heapBytes / HEAP_BYTES_PER_STREAM;
    }

    /**
     * The memory for the headers, buffers and the like of all connections that do not belong to the
     * main store. Their calls are counted separately. It comes from the heap's headroom, and from
     * the network's buffers.
     */
    public long tenantConnectionBytes() {
        return Math.max(CONNECTION_BYTES_MIN, heapBytes / CONNECTION_HEAP_DIVISOR);
    }

    /**
     * How many connections there may be besides the main store's. They may take an eighth of the
     * heap, out of its headroom. Their native memory comes out of the page cache.
     */
    public int tenantConnectionsMax() {
        return Math.clamp(
                heapBytes / HEAP_DIVISOR / BYTES_PER_CONNECTION,
                CONNECTIONS_MIN,
                Integer.MAX_VALUE);
    }

    /** The limit for the open calls of all keyspaces. */
    public long tenantCallBytes() {
        return sharedBytes() / TENANT_CALL_DIVISOR;
    }

    /** The limit for the users, roles, alarms and quotas of prefixes of all keyspaces. */
    public long tenantSettingBytes() {
        return tenantCallBytes() / 2;
    }

    /** The limit for the tokens of all keyspaces. */
    public long tenantTokenBytes() {
        return tenantCallBytes() / 4;
    }

    /** The memory for sorting keys while the key index is rebuilt. */
    public int indexRebuildBytes() {
        return (int) Math.min(INDEX_REBUILD_BYTES_MAX, heapBytes / 4);
    }

    /**
     * Scales one of the store's buffers to the heap: it has {@code fullBytes} with a heap of at
     * least 512 MiB, and proportionally less with a smaller heap.
     */
    public long bufferBytes(long fullBytes) {
        return fullBytes * Math.min(heapBytes, FULL_BUFFERS_HEAP_BYTES) / FULL_BUFFERS_HEAP_BYTES;
    }
}
