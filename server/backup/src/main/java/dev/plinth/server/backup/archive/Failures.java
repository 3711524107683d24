package dev.plinth.server.backup.archive;

import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.Objects;

/**
 * Turns the failures of a backup's target into messages for people. Java's own message is often
 * just the name of a file.
 */
public final class Failures {
    private Failures() {}

    /** Returns the reason for a failure, after the name of the file if there is one. */
    public static String text(Throwable error) {
        return error instanceof FileSystemException refused && refused.getFile() != null
                ? refused.getFile() + ": " + reason(error)
                : reason(error);
    }

    public static String reason(Throwable error) {
        return switch (error) {
            case NoSuchFileException _ -> "no such file or directory";
            case AccessDeniedException _ -> "permission denied";
            case NotDirectoryException _ -> "not a directory";
            case FileSystemException e when e.getReason() != null -> e.getReason();
            default -> Objects.requireNonNullElse(error.getMessage(), error.toString());
        };
    }
}
