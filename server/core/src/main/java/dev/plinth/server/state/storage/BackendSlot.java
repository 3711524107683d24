package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import java.util.function.Supplier;

/** Holds the member's current database, which a leader's snapshot may replace at runtime. */
public final class BackendSlot implements Supplier<Backend>, AutoCloseable {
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

    /** Sets a callback that runs after each switch. */
    void onSwitch(Runnable callback) {
        onSwitch = callback;
    }

    @Override
    public void close() {
        backend.close();
    }
}
