package dev.plinth.lab.torture.traffic;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.recipes.Mutex;
import dev.plinth.client.recipes.Session;
import dev.plinth.client.recipes.SessionLostException;
import dev.plinth.lab.torture.history.StoreCheck;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The traffic {@code locks} of a torture round. Clients take turns with locks, using the Java
 * client's {@link Mutex}. Two clients must never hold the same lock while both believe that their
 * sessions are alive. A step returns whether its calls were answered.
 *
 * <p>The calls of the mutex are not in the recorded history, so the names of the locks have a
 * prefix that the checks of the history leave out.
 */
final class LockTraffic implements Traffic {
    private static final int LOCKS = 2;
    private static final Duration SESSION_TTL = Duration.ofSeconds(4);
    private static final Duration LOCK_TIMEOUT = Duration.ofSeconds(3);

    /**
     * How long to wait before two holders count as a violation. A client notices the end of its
     * session by a timer, which may be late.
     */
    private static final long GRACE_MILLIS = 1_500;

    private final TrafficContext context;
    private final Map<Integer, Session> sessions = new ConcurrentHashMap<>();
    private final Map<String, Holder> holders = new ConcurrentHashMap<>();

    /** Who holds a lock, until it starts to release it. */
    private record Holder(RecordingClient caller, Mutex.Held held, long sinceNanos) {}

    LockTraffic(TrafficContext context) {
        this.context = context;
    }

    @Override
    public boolean step(RecordingClient caller) throws InterruptedException {
        try {
            Session session = session(caller);
            String name =
                    StoreCheck.UNRECORDED_PREFIX + "lock-" + caller.random().nextInt(LOCKS) + "/";
            Optional<Mutex.Held> held = session.mutex(Bytes.of(name)).tryLock(LOCK_TIMEOUT);
            if (held.isPresent()) {
                hold(caller, name, held.get());
            }
            return true;
        } catch (EtcdException | SessionLostException _) {
            Session failed = sessions.remove(caller.number());
            if (failed != null) {
                // Stop renewing the session. Its lease then expires, so that others get the locks
                // that it may still have.
                failed.orphan();
            }
            return false;
        }
    }

    private Session session(RecordingClient caller) {
        Session known = sessions.get(caller.number());
        if (known != null && known.isAlive()) {
            return known;
        }
        Session opened = Session.open(caller.client(), SESSION_TTL);
        sessions.put(caller.number(), opened);
        return opened;
    }

    /** Checks that no other client holds the lock, does some work, and releases the lock. */
    private void hold(RecordingClient caller, String name, Mutex.Held held)
            throws InterruptedException {
        Holder mine = new Holder(caller, held, caller.now());
        @Nullable Holder other = holders.put(name, mine);
        if (other != null && other.held.isHeld()) {
            Thread.sleep(GRACE_MILLIS);
            if (other.held.isHeld() && held.isHeld()) {
                context.reportViolation(
                        "a lock has one holder",
                        String.format(
                                Locale.ROOT,
                                "clients %d (since %.3f s) and %d (since %.3f s) have %s",
                                other.caller.number(),
                                other.sinceNanos / 1e9,
                                caller.number(),
                                mine.sinceNanos / 1e9,
                                name));
            }
        }
        // Do some work under the lock.
        String key = "guarded/" + name.substring(StoreCheck.UNRECORDED_PREFIX.length());
        var _ = caller.get(key).map(_ -> caller.put(key, RecordingClient.NO_LEASE));
        holders.remove(name, mine);
        held.close();
    }

    @Override
    public void close() {
        sessions.values().forEach(Session::orphan);
    }
}
