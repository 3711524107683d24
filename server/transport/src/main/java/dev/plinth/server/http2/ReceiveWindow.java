package dev.plinth.server.http2;

/** How many more bytes the client may send on a stream or a connection. */
final class ReceiveWindow {
    /** How much of a request may wait until the server reads it. */
    static final int STREAM_BYTES = 1 << 20;

    /**
     * A stream's window if requests may have to wait for memory. It is small, because each waiting
     * request holds this much. HTTP/2 starts with a window of this size.
     */
    static final int NARROW_STREAM_BYTES = 65_535;

    /**
     * The window that all requests of a connection share. It is larger than a stream's, so a
     * request that the server does not read stops no others.
     */
    static final int CONNECTION_BYTES = 4 << 20;

    /**
     * How much more may wait on the streams of a connection whose responses the client does not
     * read.
     */
    static final int PARKED_BYTES_MAX = 16 << 20;

    private final int size;
    private int open;

    /** Bytes that were consumed since the client was last told; negative if it was told ahead. */
    private int freed;

    private boolean isHeld;

    ReceiveWindow(int size) {
        this.size = size;
        this.open = size;
    }

    /** Counts received bytes. Returns false if the client was not allowed to send them. */
    boolean take(int bytes) {
        open -= bytes;
        return open >= 0;
    }

    /** Counts consumed bytes. Returns how many the client should be granted now; mostly 0. */
    int free(int bytes) {
        freed += bytes;
        if (freed < size / 4 || isHeld) {
            return 0;
        }
        int granted = freed;
        open += granted;
        freed = 0;
        return granted;
    }

    /** Grants nothing until {@link #expect}. */
    void hold() {
        isHeld = true;
    }

    /** Returns what the client must be granted so that it can send this many bytes at once. */
    int expect(int bytes) {
        isHeld = false;
        int granted = Math.max(0, bytes - open);
        open += granted;
        freed -= granted;
        return granted;
    }
}
