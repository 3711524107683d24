package dev.plinth.text;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;

/** Formats file system errors in the words of Go's os package, as etcd's tools print them. */
public final class FileErrors {
    private FileErrors() {}

    /** Returns a text such as {@code open PATH: no such file or directory}. */
    public static String text(String operation, Path path, IOException error) {
        return operation + " " + path + ": " + reason(error);
    }

    /**
     * Says what is wrong, and with which file. Java's own message is often just the file's name.
     */
    public static String text(IOException error) {
        return error instanceof FileSystemException refused && refused.getFile() != null
                ? refused.getFile() + ": " + reason(error)
                : String.valueOf(error.getMessage());
    }

    /**
     * Returns a line that says why Java cannot open a path, and how to remedy that: either the path
     * or the locale is not UTF-8.
     */
    public static String explainNotUtf8(String path) {
        return "UTF-8".equals(System.getProperty("sun.jnu.encoding"))
                ? "the path %s is not valid UTF-8, so Java cannot open it; rename it, or use a symbolic link to it"
                        .formatted(path)
                : "Java cannot open the path %s without a UTF-8 locale; install the locale C.UTF-8"
                        .formatted(path);
    }

    private static String reason(IOException error) {
        return switch (error) {
            case NoSuchFileException _ -> "no such file or directory";
            case AccessDeniedException _ -> "permission denied";
            case FileAlreadyExistsException _ -> "file exists";
            case DirectoryNotEmptyException _ -> "directory not empty";
            case NotDirectoryException _ -> "not a directory";
            case FileSystemException e when e.getReason() != null -> uncapitalize(e.getReason());
            case IOException e when e.getMessage() != null && !e.getMessage().isEmpty() ->
                    uncapitalize(e.getMessage());
            default -> String.valueOf(error.getMessage());
        };
    }

    private static String uncapitalize(String reason) {
        return Character.toLowerCase(reason.charAt(0)) + reason.substring(1);
    }
}
