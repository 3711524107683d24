package dev.plinth.server.clients.gateway;

import dev.plinth.server.clients.encoding.Backpressure;
import dev.plinth.server.clients.encoding.ResponsePacer;
import dev.plinth.server.clients.http.HttpResponder;
import java.util.concurrent.Executor;

/**
 * Lets a thread that writes a long response wait until the connection has accepted most of the
 * data. Only one thread may wait at a time. Everything else runs on the connection's event loop.
 */
final class ConnectionPacer implements ResponsePacer {
    private final HttpResponder response;
    private final Executor loop;

    /**
     * Whether a thread waits in {@link #awaitRoom}, and its earlier data has reached the
     * connection.
     */
    private boolean hasWaitingThread;

    private volatile boolean hasRoom;
    private volatile boolean isOver;
    private final Backpressure room = new Backpressure(() -> hasRoom, () -> isOver);

    ConnectionPacer(HttpResponder response, Executor loop) {
        this.response = response;
        this.loop = loop;
    }

    /**
     * Waits for room; returns false if the connection has ended. This goes through the event loop,
     * to make sure that all earlier data has reached the connection.
     */
    @Override
    public boolean awaitRoom() throws InterruptedException {
        hasRoom = false;
        loop.execute(() -> {
            hasWaitingThread = true;
            if (response.isWritable()) {
                onWritable();
            }
        });
        return room.awaitRoom();
    }

    /** Call this when the connection accepts more data. */
    void onWritable() {
        if (hasWaitingThread) {
            hasWaitingThread = false;
            hasRoom = true;
            room.signal();
        }
    }

    /** Call this when the connection will accept no more data. */
    void end() {
        isOver = true;
        room.signal();
    }
}
