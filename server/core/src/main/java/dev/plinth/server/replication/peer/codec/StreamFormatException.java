package dev.plinth.server.replication.peer.codec;

import java.io.IOException;

/** A peer's stream has an invalid format. */
public final class StreamFormatException extends IOException {
    private static final long serialVersionUID = 1L;

    public StreamFormatException(String message) {
        super(message);
    }

    StreamFormatException(String message, Throwable cause) {
        super(message, cause);
    }
}
