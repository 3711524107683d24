package dev.plinth.server.backup.archive;

import java.io.IOException;

/**
 * An object of a backup is missing or damaged. Unlike other failures, this says nothing about the
 * other objects, and trying again does not help.
 */
public final class BadObjectException extends IOException {
    private static final long serialVersionUID = 1L;

    public BadObjectException(String name, String problem) {
        super(name + " " + problem);
    }
}
