package dev.plinth.server.http2;

/**
 * HTTP/2's flow control for incoming data: counts how many more bytes the client may send on a
 * stream or a connection. Only the connection's event loop uses this class.
 */
final class ReceiveWindow {
    /**
     * A stream's usual window: how many bytes of a request the client may send before the server
     * reads them.
     */
    static final int STREAM_BYTES = 1 << 20;

    /**
     * A stream's window if requests may have to wait for memory. It is small, because each waiting
     * request holds this much. HTTP/2 starts with a window of this size.
     */
    static final int SMALL_STREAM_BYTES = 65_535;

    /**
     * The window that all requests of a connection share. It is larger than a stream's, so a
     * request that the server does not read stops no others.
     */
    static final int CONNECTION_BYTES = 4 << 20;

    /**
     * The most request bytes of one connection that may be <em>parked</em>. If a client does not
     * read a stream's response, the server parks that stream's waiting request bytes: it keeps
     * them, but no longer counts them against the connection's window.
     */
    static final int PARKED_BYTES_MAX = 16 << 20;

    private final int size;

    /** How many bytes the client may still send. */
    private int allowedBytes;

    /**
     * The bytes that the server has consumed since its last window update. Negative if {@link
     * #widenTo} has granted bytes in advance.
     */
    private int consumedBytes;

    private boolean isPaused;

    ReceiveWindow(int size) {
        this.size = size;
        this.allowedBytes = size;
    }

    /** Counts received bytes. Returns false if the client was not allowed to send them. */
    boolean tryReceive(int bytes) {
        allowedBytes -= bytes;
        return allowedBytes >= 0;
    }

    /**
     * Counts consumed bytes, and returns the increment for the window update. That is 0 until a
     * quarter of the window has been consumed, and during a {@link #pause}.
     */
    int consume(int bytes) {
        consumedBytes += bytes;
        if (consumedBytes < size / 4 || isPaused) {
            return 0;
        }
        int granted = consumedBytes;
        allowedBytes += granted;
        consumedBytes = 0;
        return granted;
    }

    /** Stops reopening the window until {@link #widenTo} is called. */
    void pause() {
        isPaused = true;
    }

    /**
     * Ends a {@link #pause}, and widens the window so that the client can send this many bytes at
     * once. Returns the increment for the window update; 0 if none is needed.
     */
    int widenTo(int bytes) {
        isPaused = false;
        int granted = Math.max(0, bytes - allowedBytes);
        allowedBytes += granted;
        consumedBytes -= granted;
        return granted;
    }
}
