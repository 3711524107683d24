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
     * a share too, but only the caller keeps that flow.
     */
    private static final int KNOWN_CONNECTIONS_MAX = 1024;

    /** How often the scheduler hears of a connection that makes only a few short calls. */
    private static final long NOTICE_NANOS = 250_000_000;

    /**
     * In {@link #sample}, one job stands for the short writes of at most this time, and of at most
     * {@link #SAMPLE_COST}.
     */
    private static final long SAMPLE_NANOS = 4_000_000;

    private static final long SAMPLE_COST = ConcurrencyLimit.COST_MIN;

    final Scheduler scheduler;
    final int level;
    final @Nullable Flow parent;
    final Map<Object, Flow> children;
    private final Object key;
    private volatile boolean isGone;

    // Guarded by the scheduler's lock.
    private final Map<Resource, FlowState> states = new EnumMap<>(Resource.class);

    /** The recent peak of a connection's {@link #load}. */
    final RecentPeak peak = new RecentPeak();

    /** For a user: the highest {@link #peak} among its connections. */
    final RecentPeak childPeak = new RecentPeak();

    /** The cost that runs or waits, in all resources. */
    long load;

    /** When its latest call came; before the first one, when it was created. */
    long lastNanos;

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
    @Nullable SharedLog log;

    // The state of a connection's batching, read estimates and sampling. It has no lock, since a
    // lost update does no harm.
    private long batchCost;
    private final ReadCosts readCosts = new ReadCosts();
    private long noticedNanos;
    private long skippedCost;
    private long sampledNanos;

    Flow(Scheduler scheduler, @Nullable Flow parent, Object key) {
        this.scheduler = scheduler;
        this.parent = parent;
        this.level = parent == null ? 0 : parent.level + 1;
        this.key = key;
        this.children = level == CONNECTION ? Map.of() : new ConcurrentHashMap<>();
        this.lastNanos = scheduler.nowNanos();
        // Start in the past, so that the first short call is reported and the first write gets a
        // job.
        this.noticedNanos = lastNanos - NOTICE_NANOS;
        this.sampledNanos = noticedNanos;
    }

    /**
     * Finds or creates the flow of a connection. Call this on a keyspace's flow.
     *
     * @param user the user's name; empty for all anonymous clients
     * @param connection any object that identifies the connection
     */
    public Flow connection(String user, Object connection) {
        Flow owner = children.computeIfAbsent(user, name -> new Flow(scheduler, this, name));
        Flow known = owner.children.get(connection);
        if (known != null) {
            return known;
        }
        Flow created = new Flow(scheduler, owner, connection);
        return owner.children.size() >= KNOWN_CONNECTIONS_MAX
                ? created
                : owner.children.computeIfAbsent(connection, _ -> created);
    }

    /** The name of a keyspace or a user. */
    String name() {
        return key.toString();
    }

    /** The name of this connection's user. */
    public String user() {
        return above(USER).name();
    }

    /**
     * Whether a cached flow of a connection may still be used: it belongs to this keyspace, and its
     * user has not been removed for being idle.
     */
    public boolean isCurrentIn(Flow keyspace) {
        return !above(USER).isGone && above(KEYSPACE).equals(keyspace);
    }

    /**
     * Returns this connection's flow, or a new flow for it if its user was removed for being idle.
     */
    public Flow renewed() {
        return above(USER).isGone ? above(KEYSPACE).connection(user(), key) : this;
    }

    /** The ancestor at a level, such as {@link #USER}, or this flow if it is at that level. */
    Flow above(int wanted) {
        return level == wanted || parent == null ? this : parent.above(wanted);
    }

    boolean isGone() {
        return isGone;
    }

    void remove() {
        isGone = true;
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
     * Adds a short call to this connection's batch. Mostly returns 0. When the batch is full,
     * returns its whole cost, and this call must then run a job of that cost on {@link
     * Resource#SOCKETS}.
     */
    public long addShortCall(long cost) {
        long owed = batchCost + cost;
        if (owed >= Costs.SHORT_CALL_BATCH) {
            batchCost = 0;
            return owed;
        }
        batchCost = owed;
        long now = scheduler.nowNanos();
        if (now - noticedNanos >= NOTICE_NANOS) {
            noticedNanos = now;
            scheduler.notice(this, cost, now);
        }
        return 0;
    }

    /**
     * Returns the cost of the job that a write must run, or 0 if it needs no job. Under contention,
     * each write needs its own. Otherwise, jobs only show the load to the scheduler, so one job can
     * stand for the writes just before it.
     */
    public long sample(long cost) {
        if (scheduler.isContended()) {
            return cost;
        }
        long now = scheduler.nowNanos();
        long elapsed = now - sampledNanos;
        long skipped = skippedCost + cost;
        if (elapsed < SAMPLE_NANOS && skipped < SAMPLE_COST) {
            skippedCost = skipped;
            return 0;
        }
        skippedCost = 0;
        sampledNanos = now;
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
    public long readCost() {
        return readCosts.next();
    }

    /**
     * Records the size of a long read's response and the time that the read took, for {@link
     * #readCost}.
     */
    public void hasRead(long bytes, long nanos) {
        readCosts.add(bytes, nanos, scheduler.isContended());
    }
}
