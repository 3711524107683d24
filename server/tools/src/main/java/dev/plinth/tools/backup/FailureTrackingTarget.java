package dev.plinth.tools.backup;

import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Target;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A read-only view of a backup's {@link Target} that remembers whether a read has failed. A missing
 * or damaged object does not count as a failure. So a restore can tell an outage, which another
 * attempt may overcome, from a backup that lacks something. Thread-safe.
 */
final class FailureTrackingTarget implements Target {
    private interface Read<T> {
        T run() throws IOException;
    }

    private final Target target;
    private volatile @Nullable IOException failure;

    FailureTrackingTarget(Target target) {
        this.target = target;
    }

    /** Throws the exception of the last failed read, if there was one. */
    void requireNoFailure() throws IOException {
        IOException found = failure;
        if (found != null) {
            throw found;
        }
    }

    private <T> T recordingFailure(Read<T> read) throws IOException {
        try {
            return read.run();
        } catch (NoSuchFileException | NotDirectoryException | BadObjectException e) {
            throw e;
        } catch (IOException e) {
            failure = e;
            throw e;
        }
    }

    @Override
    public byte[] get(String name) throws IOException {
        return recordingFailure(() -> target.get(name));
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        return recordingFailure(() -> target.list(folder, after, max));
    }

    @Override
    public Items items(String folder, String after) {
        Items items = target.items(folder, after);
        return () -> recordingFailure(() -> Optional.ofNullable(items.next())).orElse(null);
    }

    @Override
    public @Nullable Item last(String folder, String after, Predicate<String> isWanted)
            throws IOException {
        return recordingFailure(() -> Optional.ofNullable(target.last(folder, after, isWanted)))
                .orElse(null);
    }

    @Override
    public List<String> folders() throws IOException {
        return recordingFailure(target::folders);
    }

    @Override
    public void put(String name, byte[] data, int length) {
        throw new UnsupportedOperationException("a restore only reads the backup");
    }

    @Override
    public void delete(String name) {
        throw new UnsupportedOperationException("a restore only reads the backup");
    }

    @Override
    public void close() {}
}
