package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Divides a store's shared memory between the pools of its {@link MemoryBudget} and the
 * <i>lasting</i> memory: leases, watchers, open calls, connections, settings and tokens. Calls do
 * not wait for lasting memory, because it may never be released. Instead, each kind is refused at
 * its own level, and a part is always kept for requests.
 *
 * <p>Any thread. Each method adds up the kinds at most once, unless it refuses, and takes no lock.
 */
public final class LastingMemory {
    /**
     * Watchers leave a sixteenth of their room to leases and settings, and all of these leave
     * another one to tokens. So a flood of one kind stops neither leases nor logins.
     */
    private static final int RESERVE_DIVISOR = 16;

    private final MemoryBudget memory;
    private final MemoryQuota sharedQuota;
    private final LongSupplier leaseBytes;
    private final AtomicLong watcherBytes = new AtomicLong();
    private volatile LongSupplier settingAndTokenBytes = () -> 0;

    LastingMemory(MemoryBudget memory, MemoryQuota sharedQuota, LongSupplier leaseBytes) {
        this.memory = memory;
        this.sharedQuota = sharedQuota;
        this.leaseBytes = leaseBytes;
    }

    long usedBytes() {
        return leaseBytes.getAsLong()
                + watcherBytes.get()
                + memory.openCalls().usedBytes()
                + memory.buffers().usedBytes()
                + memory.connections().usedBytes()
                + settingAndTokenBytes.getAsLong();
    }

    /**
     * Counts the main store's settings and tokens in the shared memory. Those of keyspaces have
     * pools of their own.
     */
    public void countSettingsAndTokens(LongSupplier bytes) {
        settingAndTokenBytes = bytes;
    }

    /** By how much watchers and large calls may grow. It is negative if they are over that. */
    long roomForWatchers() {
        return room(sharedQuota.limitBytes(), /* reserves= */ 2);
    }

    /**
     * By how much leases and settings may grow. It does not depend on what other stores hold, which
     * the quotas can take back.
     */
    public long roomForLeasesAndSettings() {
        return room(sharedQuota.limitBytesIfAlone(), /* reserves= */ 1);
    }

    /** The same for tokens. */
    public long roomForTokens() {
        return room(sharedQuota.limitBytesIfAlone(), /* reserves= */ 0);
    }

    /**
     * The same for unary calls. They may take half of what is kept for requests, so that they get
     * through whatever has filled the rest.
     */
    long roomForUnaryCalls() {
        long sharedBytes = sharedQuota.limitBytesIfAlone();
        return room(sharedBytes, /* reserves= */ 0) + bytesKeptForRequests(sharedBytes) / 2;
    }

    /** The most memory for all that {@link #usedBytes} counts. */
    long bytesMax() {
        long sharedBytes = sharedQuota.limitBytesIfAlone();
        return sharedBytes - bytesKeptForRequests(sharedBytes);
    }

    private long room(long sharedBytes, int reserves) {
        long bytesMax = sharedBytes - bytesKeptForRequests(sharedBytes);
        return bytesMax - reserves * (bytesMax / RESERVE_DIVISOR) - usedBytes();
    }

    /**
     * How much of the shared memory is left to both pools, if the store has {@code sharedBytes}.
     */
    long bytesLeftToPools(long sharedBytes) {
        long freeBytes = sharedBytes - usedBytes();
        long keptBytes = bytesKeptForRequests(sharedBytes);
        if (freeBytes >= keptBytes) {
            return freeBytes;
        }
        long bytesMin =
                keptBytes
                        - Math.min(memory.openCalls().usedBytes(), keptBytes / 2)
                        - Math.min(memory.connections().usedBytes(), keptBytes / 4)
                        - Math.min(memory.buffers().usedBytes(), keptBytes / 8);
        return Math.max(freeBytes, bytesMin);
    }

    /** The part of the shared memory that leases and watchers must always leave to requests. */
    private long bytesKeptForRequests(long sharedBytes) {
        return Math.min(
                MemoryPlan.REQUEST_BYTES_MIN, Math.min(memory.limitBytes(), sharedBytes) / 2);
    }

    /**
     * Charges a watcher. It does not wait, because other watchers may never give their memory back.
     *
     * @throws RefusedException if watchers and leases would leave too little for requests
     */
    public void chargeWatcher(long bytes) throws RefusedException {
        if (!memory.isBounded()) {
            return;
        }
        if (bytes > roomForWatchers()) {
            long used = usedBytes();
            throw memory.refusal(
                    Use.WATCHES, bytes, "but watchers and leases take " + used + " already");
        }
        watcherBytes.addAndGet(bytes);
        memory.addCharged(Use.WATCHES, bytes);
    }

    public void releaseWatcher(long bytes) {
        if (memory.isBounded()) {
            watcherBytes.addAndGet(-bytes);
            memory.addCharged(Use.WATCHES, -bytes);
        }
    }
}
