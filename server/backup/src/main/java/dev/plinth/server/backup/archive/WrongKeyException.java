package dev.plinth.server.backup.archive;

import java.io.IOException;

/** An object is intact, but it was written with other keys than the reader has. */
public final class WrongKeyException extends IOException {
    private static final long serialVersionUID = 1L;

    WrongKeyException(String message) {
        super(message);
    }
}
