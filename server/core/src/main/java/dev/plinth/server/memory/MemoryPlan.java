package dev.plinth.server.memory;

/**
 * Divides a member's memory. Every limit that depends on the size of the heap or of the container
 * comes from here, so that they add up:
 *
 * <pre>
 *  container = heap + process + file buffers + network + backup + 2 x index
 *  heap      = own + write buffer + transaction + listing + log + forwarded proposals
 *              + shared + overcommit (+ the pools of keyspaces)
 *  shared    = settings + tokens + leases + watchers + open calls + connections
 *              + their buffers + requests
 * </pre>
 *
 * <p>The <i>log</i> is the raft entries that are kept in memory, and a <i>tenant</i> is a keyspace.
 * The <i>budget</i> is the most memory for the requests and responses of clients. Requests may use
 * what the other users of the shared part do not occupy, up to the budget. So each of them can be
 * large, but not all at once.
 *
 * <p>The sums hold for containers of at least 256 MiB, and of at least 1 GiB with keyspaces. Below
 * that, some pools keep a size that ordinary work needs.
 *
 * @param hasKeyspaces whether the pools of keyspaces are in use, which makes others smaller
 */
public record MemoryPlan(long heapBytes, boolean hasKeyspaces) {
    /** Below this much memory, the launcher runs no optimizing compiler. */
    private static final long LITTLE_MEMORY_BYTES = 384L << 20;

    // What the process needs without that compiler, with it, and with the larger compilations that
    // the launcher allows from 2,000 MiB on.
    private static final long SMALL_PROCESS_BYTES = 70L << 20;
    private static final long PROCESS_BYTES = 116L << 20;
    private static final long LARGE_PROCESS_BYTES = 136L << 20;

    /** The buffers for the log, the saved index, a snapshot, and the entry that ends a flush. */
    private static final long FIXED_FILE_BUFFER_BYTES = 10L << 20;

    /** The heap for the member's own structures, and for objects that are about to be freed. */
    static final long OWN_BYTES = 8L << 20;

    /**
     * A key index of this size is allowed on any machine. So a member with a smaller index need not
     * find out the machine's memory.
     */
    public static final long INDEX_BYTES_MIN = 8L << 20;

    /** The other users of the shared part leave this much of it to requests. */
    public static final long REQUEST_BYTES_MIN = 8L << 20;

    /** New connections may take this much of {@link #REQUEST_BYTES_MIN} if nothing else is free. */
    public static final long NEW_CONNECTION_BYTES = 2L << 20;

    /** The same for the buffers of all connections. */
    public static final long CONNECTION_BUFFER_BYTES_MIN = 1L << 20;

    /**
     * An overcommitted byte counts this many times against {@link #unreservedBytes}, because it is
     * on the heap.
     */
    public static final int OVERCOMMIT_WEIGHT = 3;

    /** What a keyspace holds while it reads history for its watchers. */
    static final long BYTES_PER_HISTORY_READ = 5L << 20;

    /**
     * The heap that is planned for each connection. A connection with TLS and an open watch takes 9
     * KiB.
     */
    static final long BYTES_PER_CONNECTION = 10 << 10;

    /** What TLS needs for each connection outside the heap. */
    static final long NATIVE_BYTES_PER_CONNECTION = 7 << 10;

    /**
     * The log, each queue of proposals, and a connection's unread responses each get an eighth of
     * the heap.
     */
    private static final int HEAP_DIVISOR = 8;

    // gRPC's own window begins with the first size, and grows to the second.
    private static final int PROXY_WINDOW_BYTES_MIN = 1 << 20;
    public static final int PROXY_WINDOW_BYTES_MAX = 8 << 20;

    private static final int LEASE_HEAP_DIVISOR = 3;
    private static final long SHARED_BYTES_MIN = 16L << 20;
    private static final long INDEX_REBUILD_BYTES_MAX = 128L << 20;

    /** From this size of the heap on, the store's buffers have their full sizes. */
    private static final long FULL_BUFFERS_HEAP_BYTES = 512L << 20;

    private static final long FULL_WRITE_BUFFER_BYTES = 32L << 20;

    /**
     * A call costs about 6 KiB, plus up to 4 KiB for its headers and up to 8 KiB for data that its
     * client has not read. With this share per stream, one connection cannot fill the heap.
     */
    private static final long HEAP_BYTES_PER_STREAM = 32 << 10;

    /** What applying one operation may take: its decoded form, its changes and its result. */
    private static final long HEAP_BYTES_PER_TXN_ITEM = 1 << 10;

    /** The plan of a member without keyspaces. */
    public MemoryPlan(long heapBytes) {
        this(heapBytes, /* hasKeyspaces= */ false);
    }

    public static MemoryPlan ofProcess() {
        return new MemoryPlan(Runtime.getRuntime().maxMemory());
    }

    /** The plan for the same heap while there are keyspaces. Its limits are for all stores. */
    public MemoryPlan withKeyspaces() {
        return new MemoryPlan(heapBytes, /* hasKeyspaces= */ true);
    }

    /**
     * The limit for the log in memory: first the entries that are not applied yet, then those for
     * slow followers. With keyspaces, it gives up to half of that to their connections.
     */
    public long logBytes() {
        long alone = heapBytes / HEAP_DIVISOR;
        return hasKeyspaces ? Math.clamp(16L << 20, alone / 2, alone) : alone;
    }

    /**
     * The limit for the proposals of other members that wait for the log. This member's own
     * proposals are part of the budget.
     */
    public long proposalBytes() {
        return logBytes();
    }

    /** The limit for changes that are not in the database file yet. */
    public long writeBufferBytes() {
        return bufferBytes(FULL_WRITE_BUFFER_BYTES);
    }

    /**
     * How far a member may run ahead of its disk. The entries that it has not stored stay in the
     * log, of which a leader gives half to its own clients, and their changes in the write buffer.
     */
    public long unstoredBytes() {
        return Math.min(logBytes() / 2, writeBufferBytes());
    }

    /** The heap for the entry that is being decoded and applied. */
    long txnBytes() {
        return Math.max(Math.min(heapBytes / 10, 16L << 20), heapBytes / 32);
    }

    /** How many compares and operations one transaction may have, including nested ones. */
    public int txnItemsMax() {
        return Math.clamp(txnBytes() / HEAP_BYTES_PER_TXN_ITEM, 0, Integer.MAX_VALUE);
    }

    /** The limit for the names of a listing of the backup's folder. */
    public long listingBytes() {
        return heapBytes / 64;
    }

    /**
     * The limit for the main store's settings and tokens, and all leases, watchers, calls and
     * connections.
     */
    public long sharedBytes() {
        long rest =
                heapBytes
                        - OWN_BYTES
                        - writeBufferBytes()
                        - txnBytes()
                        - listingBytes()
                        - logBytes()
                        - proposalBytes();
        if (!hasKeyspaces) {
            // The overcommit is two ninths of the budget, which is at most half of the heap.
            return Math.max(
                    SHARED_BYTES_MIN, Math.max(rest * 9 / 11, rest - Math.ceilDiv(heapBytes, 9)));
        }
        long tenantStateBytes = tenantCallBytes() + tenantSettingBytes() + tenantTokenBytes();
        rest -=
                tenantStateBytes
                        + tenantConnectionsMax() * BYTES_PER_CONNECTION
                        + tenantConnectionBytes()
                        + linkBytes()
                        + historyReadsMax() * BYTES_PER_HISTORY_READ;
        long neededBytes =
                Math.min(new MemoryPlan(heapBytes).sharedBytes() - tenantStateBytes, 36L << 20);
        // The watch messages of keyspaces overcommit another quarter: 1 + 2/9 + 1/4 = 53/36.
        return Math.max(neededBytes, rest * 36 / 53);
    }

    /** The budget for requests, unless a flag sets another one. */
    public long budgetBytes() {
        return Math.min(Math.max(heapBytes / 2, SHARED_BYTES_MIN), sharedBytes());
    }

    /**
     * The limit for received bytes of requests that have no reservation, which are in the network's
     * buffers. Calls that can no longer wait <i>overcommit</i> heap against the same limit.
     */
    public static long unreservedBytes(long budgetBytes) {
        return budgetBytes - budgetBytes / 3;
    }

    /** By how much the watch messages of all keyspaces may exceed their budgets. */
    public static long tenantOvercommitBytes(long budgetBytes) {
        return budgetBytes / 4;
    }

    /**
     * The limit for leases and their keys. Their memory cannot be taken back from a keyspace, so
     * they then leave a quarter of the shared part to the rest.
     */
    public long leaseBytes() {
        long shared = sharedBytes();
        return Math.min(
                heapBytes / LEASE_HEAP_DIVISOR,
                shared - Math.max(REQUEST_BYTES_MIN, hasKeyspaces ? shared / 4 : 0));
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

    /** The charge for a connection in the shared part, including its memory outside the heap. */
    public static long connectionBytes(boolean hasTls) {
        return BYTES_PER_CONNECTION + (hasTls ? NATIVE_BYTES_PER_CONNECTION : 0);
    }

    /** How many calls one connection may have open. */
    public long streamsMax() {
        return heapBytes / HEAP_BYTES_PER_STREAM;
    }

    /**
     * The memory for the headers, buffers and the like of all connections that do not belong to the
     * main store. Their calls are counted separately. It may be on the heap or in the network's
     * buffers, so both have room for it.
     */
    public long tenantConnectionBytes() {
        return Math.max(16L << 20, heapBytes / 16);
    }

    /** How many connections there may be besides the main store's. */
    public int tenantConnectionsMax() {
        return Math.clamp(heapBytes / HEAP_DIVISOR / BYTES_PER_CONNECTION, 1024, Integer.MAX_VALUE);
    }

    /** The limit for the open calls of all keyspaces. */
    public long tenantCallBytes() {
        long smallHeapBytes = Math.max(SHARED_BYTES_MIN, heapBytes * 3 / 4 - (32L << 20)) / 5;
        return heapBytes < 256L << 20 ? smallHeapBytes : heapBytes / HEAP_DIVISOR;
    }

    /** The limit for the users, roles, alarms and quotas of prefixes of all keyspaces. */
    public long tenantSettingBytes() {
        return tenantCallBytes() / 2;
    }

    /** The limit for the tokens of all keyspaces. */
    public long tenantTokenBytes() {
        return tenantCallBytes() / 4;
    }

    /**
     * The limit for the keyspaces' appends that wait to be sent to other members. Those that were
     * received and wait for raft have a second limit of this size.
     */
    public long linkBytes() {
        return Math.min(64L << 20, heapBytes / 32);
    }

    /** How many keyspaces may read history for their watchers at the same time. */
    public int historyReadsMax() {
        return Math.clamp(heapBytes / (256L << 20), 1, Integer.MAX_VALUE);
    }

    /** The largest default for the backup's buffer. It leaves a small container its key index. */
    public long backupBufferBytesMax() {
        return Math.max(8L << 20, heapBytes - (81L << 20));
    }

    /**
     * The JVM's code, classes, compilers and threads, the survivor space that is always empty, and
     * what the C library keeps. A new process needs half of this, and one that has served every
     * kind of call all of it. It grows gradually, so that more memory never shrinks the key index.
     */
    static long processBytes(long memoryBytes) {
        long surplus = memoryBytes - LITTLE_MEMORY_BYTES;
        return surplus < 0
                ? Math.max(SMALL_PROCESS_BYTES, PROCESS_BYTES + surplus)
                : Math.min(LARGE_PROCESS_BYTES, PROCESS_BYTES + surplus / 80);
    }

    /** The native memory through which files are written. A flush copies the write buffer. */
    long fileBufferBytes() {
        return writeBufferBytes() + FIXED_FILE_BUFFER_BYTES;
    }

    /**
     * The limit for the key index, which is in native memory. It is half of the memory that remains
     * after everything else, because the index's free blocks can take as much again. At most half
     * of the memory is subtracted for the heap and a quarter for the network, because an operator's
     * larger heap does not fill up.
     *
     * @param memoryBytes the memory of the machine or the container
     * @param backupBufferBytes 0 without a backup. The keyspaces share a second such buffer
     */
    public long indexBytes(long memoryBytes, long backupBufferBytes) {
        // Whatever the budget counts may be in the network's buffers instead of the heap.
        long networkBytes = budgetBytes() + unreservedBytes(budgetBytes());
        // Connections take the rest of the shared part before they make the budget smaller.
        networkBytes +=
                Math.ceilDiv(
                        (sharedBytes() - budgetBytes()) * NATIVE_BYTES_PER_CONNECTION,
                        connectionBytes(/* hasTls= */ true));
        long rest =
                memoryBytes
                        - Math.min(heapBytes, memoryBytes / 2)
                        - Math.min(networkBytes, memoryBytes / 4)
                        - processBytes(memoryBytes)
                        - fileBufferBytes()
                        - backupBufferBytes;
        if (hasKeyspaces) {
            rest -=
                    tenantConnectionsMax() * NATIVE_BYTES_PER_CONNECTION
                            + tenantConnectionBytes()
                            + linkBytes()
                            + backupBufferBytes;
        }
        return Math.max(INDEX_BYTES_MIN, rest / 2);
    }

    /**
     * The limit for what members send to {@code grpc-proxy} ahead of its clients' streams. It is in
     * the network's buffers, and takes the place of the key index.
     */
    public long proxyWindowsBytes() {
        return heapBytes / 4;
    }

    /** The flow-control window of each stream from a member to {@code grpc-proxy}. */
    public int proxyStreamWindowBytes() {
        return Math.clamp(heapBytes / 256, PROXY_WINDOW_BYTES_MIN, PROXY_WINDOW_BYTES_MAX);
    }

    /**
     * The limit for the applied entries since the last snapshot. A start loads them, while the
     * shared part is nearly empty.
     */
    public long replayBytes() {
        return heapBytes / 4;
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
