package dev.plinth.pagestore.inspect;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * Compares database pages with their saved checksums, and returns warnings instead of throwing.
 * This is for tools that must also show or copy damaged pages.
 */
public final class SavedChecksums {
    private static final int WARNINGS_MAX = 20;

    private SavedChecksums() {}

    /**
     * Returns warnings about the pages that do not match their checksums, which are saved beside
     * the file. Returns none if the file has no checksums, cannot be opened, or is being written.
     *
     * @param isWanted selects the pages to compare, by id
     */
    public static List<String> warnings(Disk disk, Path path, Clock clock, LongPredicate isWanted) {
        List<String> warnings = new ArrayList<>();
        long[] count = {0};
        Options options =
                Options.defaults()
                        .withReadOnly(true)
                        .withLockWait(LockWait.upTo(/* timeoutNanos= */ 1, clock));
        try (PageFile file = PageFile.open(disk, path, options)) {
            file.savedSums().load(/* isWritable= */ false);
            if (file.savedSums().isLoaded()) {
                file.pages(file.readMetas().active(path).highWaterMark())
                        .findDamage(
                                isWanted,
                                damage -> {
                                    if (++count[0] <= WARNINGS_MAX) {
                                        warnings.add(String.valueOf(damage.getMessage()));
                                    }
                                });
            }
        } catch (IOException | DatabaseException _) {
            // Ignored: if the calling tool cannot read the file either, it reports that itself.
        }
        if (count[0] > WARNINGS_MAX) {
            warnings.add(path + ": " + (count[0] - WARNINGS_MAX) + " more pages are damaged");
        }
        return warnings;
    }
}
