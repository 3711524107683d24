package dev.plinth.server.state.snapshot;

import java.io.IOException;

/** This member sends no snapshot, because the alarm CORRUPT says that its keys may be wrong. */
public final class SuspectKeysException extends IOException {
    private static final long serialVersionUID = 1L;

    SuspectKeysException() {
        super(
                "this member sends no snapshot while the alarm CORRUPT says that its keys may be wrong;"
                        + " see \"Members with different keys\" in docs/operate/troubleshooting.md");
    }
}
