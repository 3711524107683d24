package dev.plinth.server.lifecycle;

import dev.plinth.server.observability.Log;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The running parts of a member. Stops them in the reverse order of their start.
 *
 * <p>{@code Bootstrap} adds parts as they start. So if the start fails halfway, the parts that
 * already run are stopped. Any thread may call {@link #close}, and calling it again does nothing.
 */
public final class RunningParts implements AutoCloseable {
    private record Part(String name, AutoCloseable stop) {}

    private final Log log;
    private final Deque<Part> parts = new ArrayDeque<>();
    private final AtomicBoolean isClosed = new AtomicBoolean();

    public RunningParts(Log log) {
        this.log = log;
    }

    /** Adds a part. It is stopped before all parts that were added earlier. */
    public void onClose(String name, AutoCloseable stop) {
        synchronized (parts) {
            parts.push(new Part(name, stop));
        }
    }

    @Override
    public void close() {
        if (!isClosed.compareAndSet(false, true)) {
            return;
        }
        while (true) {
            Part part;
            synchronized (parts) {
                part = parts.poll();
            }
            if (part == null) {
                return;
            }
            try {
                part.stop().close();
            } catch (Exception e) {
                // Stop the other parts anyway. That is safe, because the member acknowledges no
                // more writes.
                log.error("failed to stop", e, "part", part.name());
            }
        }
    }
}
