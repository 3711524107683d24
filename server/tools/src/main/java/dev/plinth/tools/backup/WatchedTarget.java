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
 * A target for reading that remembers whether it has failed. That tells an outage from a backup
 * that lacks something. Any thread.
 */
final class WatchedTarget implements Target {
    private interface Read<T> {
        T run() throws IOException;
    }

    private final Target target;
    private volatile @Nullable IOException failure;

    WatchedTarget(Target target) {
        this.target = target;
    }

    void requireNoFailure() throws IOException {
        IOException found = failure;
        if (found != null) {
            throw found;
        }
    }

    private <T> T watch(Read<T> read) throws IOException {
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
        return watch(() -> target.get(name));
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        return watch(() -> target.list(folder, after, max));
    }

    @Override
    public @Nullable Item last(String folder, String after, Predicate<String> isWanted)
            throws IOException {
        return watch(() -> Optional.ofNullable(target.last(folder, after, isWanted))).orElse(null);
    }

    @Override
    public List<String> folders() throws IOException {
        return watch(target::folders);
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
