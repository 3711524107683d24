package dev.plinth.server.state.snapshot;

import java.io.IOException;

/** This member sends no snapshot, because the alarm CORRUPT says that its keys may be wrong. */
public final class SuspectKeysException extends IOException {
    private static final long serialVersionUID = 1L;

    /**
     * @param remedy advice that is inserted into the message, beginning with "; ". Empty if the
     *     cluster works without the snapshot
     */
    public SuspectKeysException(String remedy) {
        super(
                "this member sends no snapshot while the alarm CORRUPT says that its keys may be wrong"
                        + remedy
                        + "; see \"Members with different keys\" in docs/operate/troubleshooting.md");
    }
}
