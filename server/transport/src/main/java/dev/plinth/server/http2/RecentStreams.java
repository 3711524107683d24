package dev.plinth.server.http2;

/**
 * Remembers how the latest 64 stream numbers of a connection were used. A frame on a closed stream
 * is no error if the server has reset that stream, since the client may not know it yet. Streams
 * that are too old to be remembered are treated as if the server had reset them. Clients use only
 * odd stream numbers.
 */
final class RecentStreams {
    private int newestId = -1;

    // Bit 0 stands for the newest stream, bit 1 for the odd number before it, and so on.
    private long openedBits;
    private long finishedBits;

    /**
     * The highest stream number so far, or -1. Clients number their requests in ascending order.
     */
    int newestId() {
        return newestId;
    }

    /** Records that the client has opened a stream whose number is above all earlier ones. */
    void markOpened(int streamId) {
        long steps = ((long) streamId - newestId) / 2;
        openedBits = (steps < Long.SIZE ? openedBits << steps : 0) | 1;
        finishedBits = steps < Long.SIZE ? finishedBits << steps : 0;
        newestId = streamId;
    }

    /**
     * Records that the client knows of the stream's end, so that further frames on it are errors.
     */
    void markFinished(int streamId) {
        finishedBits |= bit(streamId);
    }

    /**
     * Records that the server has reset the stream, so that frames which are still on their way are
     * ignored.
     */
    void markResetByServer(int streamId) {
        openedBits |= bit(streamId);
        finishedBits &= ~bit(streamId);
    }

    boolean isFinished(int streamId) {
        return (finishedBits & bit(streamId)) != 0;
    }

    /**
     * Whether the client has opened a higher number without using this one. HTTP/2 counts such a
     * stream as closed.
     */
    boolean isSkipped(int streamId) {
        return (~openedBits & bit(streamId)) != 0;
    }

    /** The mask of a stream's bit; 0 if the stream is too old to be remembered. */
    private long bit(int streamId) {
        int age = (newestId - streamId) / 2;
        return age < Long.SIZE ? 1L << age : 0;
    }
}
