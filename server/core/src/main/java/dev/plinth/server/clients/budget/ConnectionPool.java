package dev.plinth.server.clients.budget;

import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.memory.MemoryPlan;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Charges the connections of all ports to the shared memory of a {@link MemoryBudget}, and closes
 * some if there are too many. It never refuses a new one, because anybody could then keep all
 * others out with silent connections.
 *
 * <p>A connection begins as <i>provisional</i>. Provisional connections may take as much memory as
 * is still free, so they give way when others need it. They wait in queues, by their port and by
 * whether they have sent a request. The longest queue loses its oldest connection, so a flood of
 * one kind closes only its own kind.
 *
 * <p>A connection is <i>established</i> once it is {@linkplain ConnectionActivity#admit admitted}
 * and finds room. It is then closed only while it is idle, to make room for another admitted one.
 *
 * <p>Thread-safe. A connection takes the lock about four times in its life.
 */
public final class ConnectionPool {
    /** The kind of port that has accepted a connection. */
    public enum Port {
        CLIENTS,
        METRICS,
        PEERS
    }

    private record QueueKey(Port port, boolean hasRequest) {}

    /** Established connections get this fraction of the shared memory that may last. */
    private static final int ESTABLISHED_DIVISOR = 2;

    /** Established connections leave this fraction of the file descriptors to new ones. */
    private static final int SPARE_FILES_DIVISOR = 16;

    /** How many established connections are compared to choose an idle one. */
    private static final int SAMPLE_SIZE = 64;

    private final MemoryBudget memory;

    // Guarded by this. Each set begins with the connection that has been in it for longest.
    private final Map<QueueKey, SequencedSet<Entry>> queues = new LinkedHashMap<>();
    private final SequencedSet<Entry> established = new LinkedHashSet<>();
    private int count;
    private int countMax = Integer.MAX_VALUE;
    private long nextNumber;
    private long establishedBytes;

    /** Written with the lock held. */
    private volatile long usedBytes;

    ConnectionPool(MemoryBudget memory) {
        this.memory = memory;
    }

    /** Keeps the connections below this number, for which the process has file descriptors. */
    public synchronized void limitCount(int connections) {
        countMax = connections;
    }

    long usedBytes() {
        return usedBytes;
    }

    /**
     * Charges a connection until its entry is removed, and closes others if that is necessary.
     *
     * @param close closes the connection, on any thread; must not block
     */
    public Entry add(Port port, boolean hasTls, ConnectionActivity activity, Runnable close) {
        Entry entry;
        synchronized (this) {
            entry =
                    new Entry(
                            nextNumber++,
                            port,
                            MemoryPlan.connectionBytes(hasTls),
                            activity,
                            close);
            if (!memory.isBounded()) {
                return entry;
            }
            move(entry, entry.queue());
        }
        activity.onProgress(() -> onProgress(entry));
        trim();
        return entry;
    }

    private void onProgress(Entry entry) {
        long freeBytes = memory.lasting().roomForLeasesAndSettings();
        long bytesMax = memory.lasting().bytesMax() / ESTABLISHED_DIVISOR;
        Entry idle = null;
        synchronized (this) {
            if (entry.set == null || established.contains(entry)) {
                return;
            }
            if (!entry.activity.isAdmitted()) {
                move(entry, entry.queue());
                return;
            }
            // The other provisional connections would give way.
            boolean fits =
                    entry.bytes
                                    <= Math.min(
                                            bytesMax - establishedBytes,
                                            freeBytes + provisionalBytes())
                            && established.size() < countMax - 2 - countMax / SPARE_FILES_DIVISOR;
            if (!fits) {
                idle = leastUsedIdle(entry.bytes);
                if (idle == null) {
                    return;
                }
                move(idle, null);
            }
            move(entry, established);
        }
        if (idle != null) {
            close(idle);
        }
    }

    /**
     * Returns the idle connection with the fewest requests among some established ones that have at
     * least this size. The next call looks at other connections.
     */
    private @Nullable Entry leastUsedIdle(long bytes) {
        List<Entry> idle = new ArrayList<>();
        for (int i = Math.min(SAMPLE_SIZE, established.size()); i > 0; i--) {
            Entry next = established.removeFirst();
            established.addLast(next);
            if (!next.activity.isBusy() && next.bytes >= bytes) {
                idle.add(next);
            }
        }
        return idle.stream()
                .min(
                        Comparator.<Entry>comparingLong(each -> each.activity.requests())
                                .thenComparingLong(each -> each.number))
                .orElse(null);
    }

    /** Closes provisional connections until they are within their limits. */
    void trim() {
        memory.refreshQuotas();
        for (Entry victim = takeVictim(); victim != null; victim = takeVictim()) {
            close(victim);
        }
        if (mayHaveToGiveWay()) {
            memory.scheduleCheck();
        }
    }

    /** Whether {@link #trim} must run again, because others may take the free memory. */
    synchronized boolean mayHaveToGiveWay() {
        return provisionalBytes() > MemoryPlan.NEW_CONNECTION_BYTES;
    }

    private @Nullable Entry takeVictim() {
        long bytesMax =
                Math.max(MemoryPlan.NEW_CONNECTION_BYTES, memory.lasting().roomForWatchers());
        synchronized (this) {
            boolean lacksFiles = count >= countMax && count > established.size() + 1;
            if (provisionalBytes() <= bytesMax && !lacksFiles) {
                return null;
            }
            Entry oldest =
                    Collections.max(queues.values(), Comparator.comparingInt(SequencedSet::size))
                            .getFirst();
            move(oldest, null);
            return oldest;
        }
    }

    private long provisionalBytes() {
        return usedBytes - establishedBytes;
    }

    private void close(Entry entry) {
        memory.countRefusal(MemoryBudget.Use.CALLS);
        entry.close.run();
    }

    /** Puts an entry into another set, or into none. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    private void move(Entry entry, @Nullable SequencedSet<Entry> target) {
        int added = (target == null ? 0 : 1) - (entry.set == null ? 0 : 1);
        if (established.remove(entry)) {
            establishedBytes -= entry.bytes;
        } else if (entry.set != null) {
            entry.set.remove(entry);
        }
        entry.set = target;
        if (target != null) {
            target.add(entry);
        }
        if (established.contains(entry)) {
            establishedBytes += entry.bytes;
        }
        count += added;
        usedBytes += added * entry.bytes;
    }

    /** One connection. */
    public final class Entry {
        private final long number;
        private final Port port;
        private final long bytes;
        private final ConnectionActivity activity;
        private final Runnable close;

        /** Null once the connection is not charged any more. Guarded by the pool's lock. */
        private @Nullable SequencedSet<Entry> set;

        private Entry(
                long number, Port port, long bytes, ConnectionActivity activity, Runnable close) {
            this.number = number;
            this.port = port;
            this.bytes = bytes;
            this.activity = activity;
            this.close = close;
        }

        private SequencedSet<Entry> queue() {
            return queues.computeIfAbsent(
                    new QueueKey(port, activity.requests() > 0), _ -> new LinkedHashSet<>());
        }

        /** Ends the charge. Calling this again does nothing. */
        public void remove() {
            synchronized (ConnectionPool.this) {
                move(this, null);
            }
            memory.refreshQuotas();
        }
    }
}
