package dev.plinth.server.clients.activity;

import dev.plinth.server.observability.Log;
import dev.plinth.server.rpc.Call;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Passes a member's finished calls on to the {@link CallObserver}s that are registered at the
 * moment. It also keeps track of all watch streams, so that an observer can list the watchers that
 * were created before it. Any thread.
 */
public final class CallObservers {
    /** A stream with watchers. */
    public interface WatcherSource {
        /** Visits the stream's watchers, on any thread. */
        void forEachWatcher(Consumer<ActiveWatcher> visitor);
    }

    private final Function<Call, String> userLookup;
    private final Log log;
    private final Set<WatcherSource> streams = ConcurrentHashMap.newKeySet();
    private volatile List<CallObserver> observers = List.of();

    /**
     * @param userLookup finds the user of a call; empty if there is none
     */
    public CallObservers(Function<Call, String> userLookup, Log log) {
        this.log = log;
        this.userLookup = userLookup;
    }

    /**
     * Whether there is any observer. Without one, the caller need not create an {@link EndedCall}.
     */
    public boolean isActive() {
        return !observers.isEmpty();
    }

    public synchronized void add(CallObserver observer) {
        observers = Stream.concat(observers.stream(), Stream.of(observer)).toList();
    }

    /** Removes an observer. Calls that are ending at this moment may still reach it. */
    public synchronized void remove(CallObserver observer) {
        observers = observers.stream().filter(other -> !other.equals(observer)).toList();
    }

    /**
     * Reports a call. An observer's exception is only logged, because the caller may be the apply
     * loop, which must not fail.
     */
    public void reportCall(EndedCall call) {
        List<CallObserver> current = observers;
        for (int i = 0; i < current.size(); i++) {
            try {
                current.get(i).onCallEnded(call);
            } catch (RuntimeException fault) {
                log.error("cannot record a call of " + call.method(), fault);
            }
        }
    }

    /** Reports that events with this many bytes are sent to a watcher. */
    public void reportEvents(ActiveWatcher watcher, long bytes) {
        List<CallObserver> current = observers;
        for (int i = 0; i < current.size(); i++) {
            current.get(i).onEventsSent(watcher, bytes);
        }
    }

    /**
     * The user who made a call; empty for none. If the call was refused before its user was
     * identified, this looks the user up.
     */
    public String userOf(EndedCall call) {
        return call.user() == null ? userLookup.apply(call.call()) : call.user();
    }

    /** Includes a stream in {@link #forEachWatcher}. */
    public void addWatchStream(WatcherSource stream) {
        streams.add(stream);
    }

    /** Removes a stream that {@link #addWatchStream} has added. */
    public void removeWatchStream(WatcherSource stream) {
        streams.remove(stream);
    }

    public void forEachWatcher(Consumer<ActiveWatcher> visitor) {
        streams.forEach(stream -> stream.forEachWatcher(visitor));
    }
}
