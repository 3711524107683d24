package dev.plinth.server.backup.archive;

import java.io.IOException;

/**
 * A keyspace has exceeded its share of the backup's target. The target refuses further objects of
 * that keyspace, but still works for the other stores.
 */
public final class ShareExceededException extends IOException {
    private static final long serialVersionUID = 1;

    public ShareExceededException(String message) {
        super(message);
    }
}
