package dev.plinth.server.http2;

import org.jspecify.annotations.Nullable;

/**
 * A queue of streams, linked through fields of the streams. It allocates nothing, and removes any
 * stream in constant time. A stream is in at most one list.
 */
final class StreamList {
    private @Nullable ServerStream first;
    private @Nullable ServerStream last;

    boolean isEmpty() {
        return first == null;
    }

    void add(ServerStream stream) {
        if (stream.list != null) {
            throw new IllegalStateException("the stream is in a list");
        }
        stream.list = this;
        stream.previous = last;
        if (last == null) {
            first = stream;
        } else {
            last.next = stream;
        }
        last = stream;
    }

    /** Removes the first stream; null if there is none. */
    @Nullable ServerStream poll() {
        ServerStream stream = first;
        if (stream != null) {
            remove(stream);
        }
        return stream;
    }

    void remove(ServerStream stream) {
        if (stream.list != this) {
            throw new IllegalStateException("the stream is not in this list");
        }
        if (stream.previous == null) {
            first = stream.next;
        } else {
            stream.previous.next = stream.next;
        }
        if (stream.next == null) {
            last = stream.previous;
        } else {
            stream.next.previous = stream.previous;
        }
        stream.list = null;
        stream.previous = null;
        stream.next = null;
    }
}
