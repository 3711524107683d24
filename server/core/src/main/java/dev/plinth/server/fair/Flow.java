package dev.plinth.server.fair;

import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A source of calls that gets a fair share from the {@link Scheduler}: a keyspace, one of its
 * users, or one of that user's connections. Flows form a tree with these three levels below the
 * root, which is the process. The main store counts as a keyspace here. Any thread may call the
 * public methods.
 */
public final class Flow {
    // The levels of the tree. The root has level 0.
    static final int KEYSPACE = 1;
    static final int USER = 2;
    static final int CONNECTION = 3;

    /**
     * The most connections that a user's flow keeps as children. Further connections get a flow and
     * a share too, but the caller of {@link #connection} has the only reference to such a flow.
     */
    private static final int KNOWN_CONNECTIONS_MAX = 1024;

    /** How often the scheduler hears of a connection that makes only a few short calls. */
    private static final long REPORT_INTERVAL_NANOS = 250_000_000;

    /**
     * In {@link #sampleWrite}, one job stands for several small writes. The next job is due after
     * this time, or when the skipped writes add up to {@link #SAMPLE_COST}.
     */
    private static final long SAMPLE_NANOS = 4_000_000;

    private static final long SAMPLE_COST = ConcurrencyLimit.COST_MIN;

    final Scheduler scheduler;
    final int level;
    final @Nullable Flow parent;
    final Map<Object, Flow> children;
    private final Object key;
    private volatile boolean isRemoved;

    // Guarded by the scheduler's lock.
    private final Map<Resource, FlowState> states = new EnumMap<>(Resource.class);

    /** The recent peak of a connection's {@link #load}. */
    final RecentPeak peak = new RecentPeak();

    /** For a user: the highest {@link #peak} among its connections. */
    final RecentPeak childPeak = new RecentPeak();

    /** The total cost of this flow's running and waiting jobs, over all resources. */
    long load;

    /** When its latest call came; before the first one, when it was created. */
    long lastCallNanos;

    // For the ContentionDetector: the period in which this connection was last seen with far less
    // load than others of its user, and its peak at that time.
    long lightPeriod;
    long lightPeak;

    /** How many of a user's running calls have skipped the queue. */
    int exemptRunning;

    /**
     * Compares this member's writes to the keyspace's log with those of other members. Null unless
     * this flow is a keyspace.
     */
    @Nullable LogShareTracker sharedLog;

    // The state of a connection's batching, read estimates and sampling. It has no lock, since a
    // lost update does no harm.
    private long batchCost;
    private final ReadCosts readCosts = new ReadCosts();
    private long lastReportNanos;
    private long skippedCost;
    private long lastSampleNanos;

    Flow(Scheduler scheduler, @Nullable Flow parent, Object key) {
        this.scheduler = scheduler;
        this.parent = parent;
        this.level = parent == null ? 0 : parent.level + 1;
        this.key = key;
        this.children = level == CONNECTION ? Map.of() : new ConcurrentHashMap<>();
        this.lastCallNanos = scheduler.nowNanos();
        // Start in the past, so that the first short call is reported and the first write gets a
        // job.
        this.lastReportNanos = lastCallNanos - REPORT_INTERVAL_NANOS;
        this.lastSampleNanos = lastReportNanos;
    }

    /**
     * Finds or creates the flow of a connection. Call this on a keyspace's flow.
     *
     * @param user the user's name; empty for all anonymous clients
     * @param connection any object that identifies the connection
     */
    public Flow connection(String user, Object connection) {
        Flow userFlow = children.computeIfAbsent(user, name -> new Flow(scheduler, this, name));
        Flow known = userFlow.children.get(connection);
        if (known != null) {
            return known;
        }
        Flow created = new Flow(scheduler, userFlow, connection);
        return userFlow.children.size() >= KNOWN_CONNECTIONS_MAX
                ? created
                : userFlow.children.computeIfAbsent(connection, _ -> created);
    }

    /** The name of a keyspace or a user. */
    String name() {
        return key.toString();
    }

    /** The name of this connection's user. */
    public String user() {
        return ancestorAt(USER).name();
    }

    /**
     * Whether a cached flow of a connection may still be used: it belongs to this keyspace, and its
     * user has not been removed for being idle.
     */
    public boolean isCurrentIn(Flow keyspace) {
        return !ancestorAt(USER).isRemoved && ancestorAt(KEYSPACE).equals(keyspace);
    }

    /**
     * Returns this connection's flow, or a new flow for it if its user was removed for being idle.
     */
    public Flow recreateIfRemoved() {
        return ancestorAt(USER).isRemoved ? ancestorAt(KEYSPACE).connection(user(), key) : this;
    }

    /** The ancestor at a level, such as {@link #USER}, or this flow if it is at that level. */
    Flow ancestorAt(int wantedLevel) {
        return level == wantedLevel || parent == null ? this : parent.ancestorAt(wantedLevel);
    }

    boolean isRemoved() {
        return isRemoved;
    }

    void remove() {
        isRemoved = true;
        if (parent != null) {
            parent.children.remove(key, this);
        }
    }

    FlowState state(Resource resource) {
        FlowState own = states.get(resource);
        if (own == null) {
            own = new FlowState(this, parent == null ? null : parent.state(resource), resource);
            states.put(resource, own);
        }
        return own;
    }

    /**
     * Adds a short call, which an event loop serves itself, to this connection's batch.
     *
     * @return 0 until the batch is full, and then its whole cost. The caller must then run a job of
     *     that cost on {@link Resource#SOCKETS}
     */
    public long addShortCall(long cost) {
        long owed = batchCost + cost;
        if (owed >= Costs.SHORT_CALL_BATCH) {
            batchCost = 0;
            return owed;
        }
        batchCost = owed;
        long now = scheduler.nowNanos();
        if (now - lastReportNanos >= REPORT_INTERVAL_NANOS) {
            lastReportNanos = now;
            scheduler.observeShortCall(this, cost, now);
        }
        return 0;
    }

    /**
     * Returns the cost of the job that a write must run, or 0 if it needs no job. Under contention,
     * each write needs its own. Otherwise, jobs only show the load to the scheduler, so one job can
     * stand for the writes just before it.
     */
    public long sampleWrite(long cost) {
        if (scheduler.isContended()) {
            return cost;
        }
        long now = scheduler.nowNanos();
        long elapsed = now - lastSampleNanos;
        long skipped = skippedCost + cost;
        if (elapsed < SAMPLE_NANOS && skipped < SAMPLE_COST) {
            skippedCost = skipped;
            return 0;
        }
        skippedCost = 0;
        lastSampleNanos = now;
        // After a longer gap, the skipped writes are no longer part of the current load.
        return elapsed < 2 * SAMPLE_NANOS ? skipped : cost;
    }

    /**
     * Adds a cost to this connection's batch. A later {@link #addShortCall} returns it with the
     * rest of the batch.
     */
    public void addToBatch(long cost) {
        batchCost += cost;
    }

    /** What this connection's next long read will probably cost. */
    public long estimatedReadCost() {
        return readCosts.estimateNext();
    }

    /**
     * Records the size of a long read's response and the time that the read took, for {@link
     * #estimatedReadCost}.
     */
    public void recordRead(long bytes, long nanos) {
        readCosts.add(bytes, nanos, scheduler.isContended());
    }
}
