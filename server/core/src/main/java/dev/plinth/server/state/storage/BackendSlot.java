package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** Holds the member's current database, which a leader's snapshot may replace at runtime. */
public final class BackendSlot implements Supplier<Backend>, AutoCloseable {
    private final Set<Backend> replaced = ConcurrentHashMap.newKeySet();
    private volatile Backend backend;
    private volatile Runnable onSwitch = () -> {};

    public BackendSlot(Backend backend) {
        this.backend = backend;
    }

    @Override
    public Backend get() {
        return backend;
    }

    /** Switches to another database. The caller must close the previous one. */
    public void set(Backend newBackend) {
        backend = newBackend;
        onSwitch.run();
    }

    /**
     * Switches to another database, and keeps the previous one open until {@link #closeReplaced} or
     * {@link #close}.
     */
    void replace(Backend newBackend) {
        replaced.add(backend);
        set(newBackend);
    }

    /** Closes a database that {@link #replace} has kept. This can be repeated after a failure. */
    void closeReplaced(Backend old) {
        if (replaced.remove(old)) {
            try {
                old.close();
            } catch (RuntimeException e) {
                replaced.add(old);
                throw e;
            }
        }
    }

    /** Sets a callback that runs after each switch. */
    void onSwitch(Runnable callback) {
        onSwitch = callback;
    }

    @Override
    public void close() {
        try {
            replaced.forEach(this::closeReplaced);
        } finally {
            backend.close();
        }
    }
}
