package dev.plinth.tools.client;

import dev.plinth.client.engine.TlsFiles;
import dev.plinth.text.FileErrors;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Creates TLS settings from the flags that name certificate, key and CA files. It also formats the
 * errors for unusable files.
 */
public final class TlsFlags {
    private TlsFlags() {}

    /** Creates the settings. An empty path means that there is no file. */
    public static TlsFiles files(
            String certificate, String key, String authorities, boolean skipsVerification) {
        return new TlsFiles(
                path(authorities),
                path(certificate),
                path(key),
                /* serverName= */ null,
                skipsVerification);
    }

    private static @Nullable Path path(String text) {
        return text.isEmpty() ? null : Path.of(text);
    }

    /**
     * Returns the message for a file that cannot be used. Errors of the file system get the wording
     * that Go gives them.
     */
    public static String errorText(Exception failure) {
        return failure instanceof FileSystemException unreadable && unreadable.getFile() != null
                ? FileErrors.text("open", Path.of(unreadable.getFile()), (IOException) failure)
                : String.valueOf(failure.getMessage());
    }
}
