package dev.plinth.server.backup.archive;

import java.io.IOException;

/** The target takes no more objects of one keyspace, but still works for the other stores. */
public final class ShareExceededException extends IOException {
    private static final long serialVersionUID = 1;

    public ShareExceededException(String message) {
        super(message);
    }
}
