package dev.plinth.server.files;

import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Finds out whether this process could write to a path, without creating or changing anything. */
public final class WriteAccess {
    private WriteAccess() {}

    /** Why the file cannot be opened for appending, or created in its folder; null if it can. */
    public static @Nullable String obstacleForFile(Path file) {
        if (Files.isDirectory(file)) {
            return "Is a directory";
        }
        if (Files.exists(file)) {
            return Files.isWritable(file) ? null : "permission denied";
        }
        Path folder = file.toAbsolutePath().getParent();
        return folder == null || !Files.exists(folder)
                ? "its folder does not exist"
                : obstacleForFolder(folder);
    }

    /** Why no file can be created in the folder, which may have to be created; null if one can. */
    public static @Nullable String obstacleForFolder(Path folder) {
        Path existing = folder.toAbsolutePath();
        while (!Files.exists(existing) && existing.getParent() != null) {
            existing = existing.getParent();
        }
        if (!Files.isDirectory(existing)) {
            return existing + " is not a directory";
        }
        return Files.isWritable(existing) && Files.isExecutable(existing)
                ? null
                : "permission denied";
    }
}
