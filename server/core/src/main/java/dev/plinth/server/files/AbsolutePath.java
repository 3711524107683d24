package dev.plinth.server.files;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Makes a path absolute without changing the file that it names. {@link Path#normalize} would also
 * remove {@code ..} after a symbolic link, which may lead to another file. This can affect any
 * relative path: if Java cannot use the name of the current directory, the launcher replaces that
 * name with the link {@code /proc/self/cwd}.
 */
public final class AbsolutePath {
    private AbsolutePath() {}

    /** Returns the path without {@code .}, and with {@code ..} only where a link needs it. */
    public static Path of(Path path) {
        Path whole = path.toAbsolutePath();
        Path result = Objects.requireNonNull(whole.getRoot());
        for (Path name : whole) {
            String text = name.toString();
            if (text.equals("..") && !result.endsWith("..") && !Files.isSymbolicLink(result)) {
                result = Objects.requireNonNullElse(result.getParent(), result);
            } else if (!text.equals(".")) {
                result = result.resolve(name);
            }
        }
        return result;
    }
}
