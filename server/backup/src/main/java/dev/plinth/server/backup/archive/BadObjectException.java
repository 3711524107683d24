package dev.plinth.server.backup.archive;

import java.io.IOException;

/**
 * An object of a backup is missing or damaged. Unlike other failures, this says nothing about the
 * other objects, and trying again does not help.
 */
public final class BadObjectException extends IOException {
    private static final long serialVersionUID = 1L;
    private static final String MISSING = "is missing";

    private final boolean isMissing;

    public BadObjectException(String name, String problem) {
        super(name + " " + problem);
        this.isMissing = problem.equals(MISSING);
    }

    static BadObjectException missing(String name) {
        return new BadObjectException(name, MISSING);
    }

    /** Whether there is no such object. It may have expired or been merged since it was listed. */
    public boolean isMissing() {
        return isMissing;
    }
}
