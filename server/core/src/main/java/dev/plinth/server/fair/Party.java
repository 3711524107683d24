package dev.plinth.server.fair;

import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Somebody who gets a share: a keyspace, one of its users, or one of that user's connections. The
 * process is the root of this tree. Any thread.
 */
public final class Party {
    static final int KEYSPACE = 1;
    static final int USER = 2;
    static final int CONNECTION = 3;

    /** Further connections of a user get their share too, but only their callers remember them. */
    private static final int KNOWN_CONNECTIONS_MAX = 1024;

    /** How often the scheduler hears of a connection that makes only a few short calls. */
    private static final long NOTICE_NANOS = 250_000_000;

    /** A sample stands for the short writes of at most this time, and at most this cost. */
    private static final long SAMPLE_NANOS = 4_000_000;

    private static final long SAMPLE_COST = Window.COST_MIN;

    final Scheduler scheduler;
    final int level;
    final @Nullable Party parent;
    final Map<Object, Party> children;
    private final Object key;
    private volatile boolean isGone;

    // Guarded by the scheduler's lock.
    private final Map<Lane, Account> accounts = new EnumMap<>(Lane.class);
    final RecentPeak peak = new RecentPeak();
    final RecentPeak childPeak = new RecentPeak();

    /** The cost that runs or waits, in all lanes. */
    long load;

    /** When its latest call came; before the first one, when it was created. */
    long lastNanos;

    // When a connection last became a reason for the guard, and its peak then.
    long lightPeriod;
    long lightPeak;

    /** How many of a user's running calls have skipped the queue. */
    int skippers;

    /** Only keyspaces have one. */
    @Nullable SharedLog log;

    // A connection's estimates. Without a lock, since a lost update does no harm.
    private long owedCost;
    private final ReadCosts readCosts = new ReadCosts();
    private long noticedNanos;
    private long unseenCost;
    private long sampledNanos;

    Party(Scheduler scheduler, @Nullable Party parent, Object key) {
        this.scheduler = scheduler;
        this.parent = parent;
        this.level = parent == null ? 0 : parent.level + 1;
        this.key = key;
        this.children = level == CONNECTION ? Map.of() : new ConcurrentHashMap<>();
        this.lastNanos = scheduler.nowNanos();
        this.noticedNanos = lastNanos - NOTICE_NANOS;
        this.sampledNanos = noticedNanos;
    }

    /**
     * Finds or creates a connection in this keyspace.
     *
     * @param user empty for all that have no name
     * @param connection anything that identifies it
     */
    public Party connection(String user, Object connection) {
        Party owner = children.computeIfAbsent(user, name -> new Party(scheduler, this, name));
        Party known = owner.children.get(connection);
        if (known != null) {
            return known;
        }
        Party created = new Party(scheduler, owner, connection);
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

    /** Whether a caller who has kept this connection may still use it in that keyspace. */
    public boolean isCurrentIn(Party keyspace) {
        return !above(USER).isGone && above(KEYSPACE).equals(keyspace);
    }

    /** This connection, or its successor if its user was idle for long and has been forgotten. */
    public Party renewed() {
        return above(USER).isGone ? above(KEYSPACE).connection(user(), key) : this;
    }

    Party above(int wanted) {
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

    Account account(Lane lane) {
        Account own = accounts.get(lane);
        if (own == null) {
            own = new Account(this, parent == null ? null : parent.account(lane), lane);
            accounts.put(lane, own);
        }
        return own;
    }

    /**
     * Counts a short call. Returns the cost of the ticket in {@link Lane#SOCKETS} that this call
     * must take for itself and the earlier ones; mostly 0.
     */
    public long toll(long cost) {
        long owed = owedCost + cost;
        if (owed >= Costs.TOLL) {
            owedCost = 0;
            return owed;
        }
        owedCost = owed;
        long now = scheduler.nowNanos();
        if (now - noticedNanos >= NOTICE_NANOS) {
            noticedNanos = now;
            scheduler.notice(this, cost, now);
        }
        return 0;
    }

    /**
     * Returns the cost of the ticket that a write must take, or 0 if it needs none. While nothing
     * has to wait, tickets only show the load, and one can stand for the writes just before it.
     */
    public long sample(long cost) {
        if (scheduler.isGuarding()) {
            return cost;
        }
        long now = scheduler.nowNanos();
        long elapsed = now - sampledNanos;
        long unseen = unseenCost + cost;
        if (elapsed < SAMPLE_NANOS && unseen < SAMPLE_COST) {
            unseenCost = unseen;
            return 0;
        }
        unseenCost = 0;
        sampledNanos = now;
        return elapsed < 2 * SAMPLE_NANOS ? unseen : cost;
    }

    /** Adds to the next {@link #toll}. */
    public void owe(long cost) {
        owedCost += cost;
    }

    /** What this connection's next long read will probably cost. */
    public long readCost() {
        return readCosts.next();
    }

    /** Tells the size of a long read's response, and how long it took to find. */
    public void hasRead(long bytes, long nanos) {
        readCosts.add(bytes, nanos, scheduler.isGuarding());
    }
}
