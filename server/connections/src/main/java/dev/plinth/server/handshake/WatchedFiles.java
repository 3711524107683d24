package dev.plinth.server.handshake;

import dev.plinth.server.pem.CredentialFiles;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/**
 * Keeps the last usable content of certificate, key or CA files, which may be replaced at any time.
 *
 * <p>Each call of {@link #current} reads the files, which are a few kilobytes in the page cache,
 * but only parses them if they have changed. Thread-safe.
 */
final class WatchedFiles<T> {
    /** Parses the contents of the files, which are in the order of their paths. */
    interface Parser<T> {
        T parse(byte[][] contents) throws GeneralSecurityException;
    }

    /** Throws if the new content must not replace the old. */
    interface Approval<T> {
        void check(T old, T changed) throws GeneralSecurityException;
    }

    /**
     * How soon refused content is checked again. A refused certificate may become valid, or its CA
     * trusted, without a change of its file.
     */
    private static final int RETRY_SECONDS = 5;

    private final List<Path> paths;
    private final Parser<T> parser;
    private final Approval<T> approval;
    private final Consumer<T> onChange;
    private final ReloadListener listener;
    private final InstantSource clock;
    private T value;
    private byte[][] acceptedContents;
    private byte[][] refusedContents = {};
    private Instant retryAt = Instant.MIN;

    /**
     * Whether the last attempt to read the files failed. Only the first failure in a row is
     * reported.
     */
    private boolean isUnreadable;

    /** Reads the files for the first time, which needs no approval. */
    WatchedFiles(
            List<Path> paths,
            Parser<T> parser,
            Approval<T> approval,
            Consumer<T> onChange,
            ReloadListener listener,
            InstantSource clock)
            throws IOException, GeneralSecurityException {
        this.paths = paths;
        this.parser = parser;
        this.approval = approval;
        this.onChange = onChange;
        this.listener = listener;
        this.clock = clock;
        this.acceptedContents = read(paths);
        this.value = parser.parse(acceptedContents);
    }

    private static byte[][] read(List<Path> paths) throws IOException {
        byte[][] contents = new byte[paths.size()][];
        for (int i = 0; i < contents.length; i++) {
            try {
                contents[i] = CredentialFiles.read(paths.get(i));
            } catch (FileSystemException e) {
                throw e;
            } catch (IOException e) {
                // For a directory, the JDK does not name the path.
                throw new IOException("read " + paths.get(i) + ": " + e.getMessage(), e);
            }
        }
        return contents;
    }

    /**
     * Returns the parsed content of the files. If they have not changed, or their new content is
     * unusable, this is the same object as before.
     */
    synchronized T current() {
        try {
            byte[][] contents = read(paths);
            isUnreadable = false;
            if (!Arrays.deepEquals(contents, acceptedContents)) {
                tryToAccept(contents);
            }
        } catch (IOException e) {
            if (!isUnreadable) {
                isUnreadable = true;
                listener.onFileRefused(paths.getFirst(), HandshakeErrors.ofFile(e));
            }
        }
        return value;
    }

    /**
     * Starts using changed content if it can be parsed and is approved. Otherwise it tells the
     * listener, once for each content.
     */
    private void tryToAccept(byte[][] contents) {
        boolean wasRefusedBefore = Arrays.deepEquals(contents, refusedContents);
        if (wasRefusedBefore && clock.instant().isBefore(retryAt)) {
            return;
        }
        try {
            T changed = parser.parse(contents);
            approval.check(value, changed);
            value = changed;
            acceptedContents = contents;
            refusedContents = new byte[0][];
            onChange.accept(changed);
        } catch (GeneralSecurityException e) {
            refusedContents = contents;
            retryAt = clock.instant().plusSeconds(RETRY_SECONDS);
            if (!wasRefusedBefore) {
                listener.onFileRefused(paths.getFirst(), String.valueOf(e.getMessage()));
            }
        }
    }
}
