package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeepAlive;
import dev.plinth.client.Lease;
import dev.plinth.client.LossReason;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSpec;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A session: a lease that is kept alive. The locks and leaderships of the session end with it. Any
 * thread may use it.
 */
public final class Session implements AutoCloseable {
    /** The session timeout that etcd's Go client uses by default. */
    public static final Duration TTL_DEFAULT = Duration.ofSeconds(60);

    private final PlinthClient client;
    private final Lease lease;
    private final KeepAlive keepAlive;

    /** The watches of threads that wait for a lock or an election. They end with the session. */
    private final Set<WatchCursor> openWatches = ConcurrentHashMap.newKeySet();

    /**
     * Counts the users of each key with which this session waits for or holds a lock or a
     * leadership.
     */
    private final QueueKeyRefCounts queueKeys = new QueueKeyRefCounts();

    private Session(PlinthClient client, Lease lease) {
        this.client = client;
        this.lease = lease;
        this.keepAlive = lease.keepAlive();
        keepAlive.onLost(_ -> openWatches.forEach(WatchCursor::close));
    }

    /**
     * Opens a session.
     *
     * @param ttl how long the session survives without contact to the cluster, rounded up to
     *     seconds
     * @throws EtcdException if the lease is not granted
     */
    public static Session open(PlinthClient client, Duration ttl) {
        return new Session(client, client.leases().grant(ttl));
    }

    /** Opens a session with {@link #TTL_DEFAULT}. */
    public static Session open(PlinthClient client) {
        return open(client, TTL_DEFAULT);
    }

    /** The id of the lease. Attach keys to it that should be deleted with the session. */
    public long lease() {
        return lease.id();
    }

    /** The client that opened the session. */
    public PlinthClient client() {
        return client;
    }

    /** Whether the session is still alive, as far as this program knows. */
    public boolean isAlive() {
        return keepAlive.isAlive();
    }

    /**
     * Returns a future that completes when the session is lost or closed. {@link KeepAlive#lost}
     * describes on which threads dependent stages run.
     */
    public CompletableFuture<LossReason> lost() {
        return keepAlive.lost();
    }

    /**
     * Opens a watch that ends when the session is lost. Pass it to {@link #closeWatch} after use.
     */
    WatchCursor watch(WatchSpec spec) {
        WatchCursor watch = client.watches().open(spec);
        openWatches.add(watch);
        if (!isAlive()) {
            watch.close();
        }
        return watch;
    }

    QueueKeyRefCounts queueKeys() {
        return queueKeys;
    }

    void closeWatch(WatchCursor watch) {
        openWatches.remove(watch);
        watch.close();
    }

    /** Returns the lock with this name, shared by all sessions that use the same name. */
    public Mutex mutex(Bytes name) {
        return new Mutex(this, name);
    }

    /** Returns the election with this name, shared by all sessions that use the same name. */
    public Election election(Bytes name) {
        return new Election(this, name);
    }

    /** Stops renewing but does not revoke the lease. The lease and its keys expire. */
    public void orphan() {
        keepAlive.close();
    }

    /**
     * Ends the session and everything that belongs to it, immediately if a server can be reached.
     * This also works on an interrupted thread.
     */
    @Override
    public void close() {
        keepAlive.close();
        try {
            Uninterruptibly.run(lease::revoke);
        } catch (EtcdException.LeaseNotFound
                | EtcdException.Unavailable
                | EtcdException.Cancelled _) {
            // The lease has expired or will expire within its time to live. Or the client is
            // closed.
        } catch (EtcdException.DeadlineExceeded _) {
            // The lease expires within its time to live.
        }
    }
}
