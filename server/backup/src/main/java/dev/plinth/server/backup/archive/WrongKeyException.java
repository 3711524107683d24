package dev.plinth.server.backup.archive;

import java.io.IOException;

/**
 * Thrown if an object of a backup is intact, but was written with other encryption keys than the
 * reader has.
 */
public final class WrongKeyException extends IOException {
    private static final long serialVersionUID = 1L;

    WrongKeyException(String message) {
        super(message);
    }
}
