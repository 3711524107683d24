package dev.plinth.pagestore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.check.Finding;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.inspect.InspectedFile;
import dev.plinth.pagestore.options.Options;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/**
 * Reads damaged files in which nearly every page leads to the next one twice. Following all paths
 * would take twice as long with each page.
 */
class SharedPagesTest {
    private static final int ROOT = HandmadeFile.ROOT;
    private static final int LEVELS = 14;
    private static final int END = ROOT + LEVELS + 1;

    private final HandmadeFile file = new HandmadeFile(END);

    @Test
    void sharedBucketsAreCheckedOnce() throws IOException {
        shareBuckets();
        assertThat(findings()).containsExactlyInAnyOrderElementsOf(everySharedPageOnce());
    }

    @Test
    void sharedBucketsAreNotMeasuredOnAllPaths() throws IOException {
        shareBuckets();
        try (Database database =
                        Database.open(
                                file.disk(),
                                HandmadeFile.PATH,
                                Options.defaults().withReadOnly(true));
                ReadTransaction transaction = database.beginRead()) {
            assertThatThrownBy(() -> transaction.root().stats())
                    .isInstanceOf(DatabaseException.Corrupted.class)
                    .hasMessageContaining("more pages than the file has");
        }
    }

    @Test
    void bucketsThatContainEachOtherEndEveryWalk() throws IOException {
        for (int page = ROOT; page < END - 1; page++) {
            file.leaf(page, page + 1);
        }
        file.leaf(END - 1, ROOT + 3);
        Options options = Options.defaults();
        var disk = file.disk();
        try (InspectedFile inspected =
                InspectedFile.open(disk, HandmadeFile.PATH, options.lockWait())) {
            requireCorrupted(inspected::structure);
        }
        try (Database database = Database.open(disk, HandmadeFile.PATH, options);
                Database copy =
                        Database.open(disk, HandmadeFile.PATH.resolveSibling("c"), options)) {
            requireCorrupted(() -> database.view(read -> read.root().stats()));
            requireCorrupted(() -> Compaction.copy(database, copy, 0));
            requireCorrupted(() -> new OnlineShrink(database).search());
            requireCorrupted(() -> new PageScrub(disk, database).turn(Long.MAX_VALUE));
            try (WriteTransaction write = database.beginWrite()) {
                Cursor cursor = write.root().cursor();
                assertThat(cursor.first()).isTrue();
                requireCorrupted(() -> write.deleteBucket(cursor.keyBytes()));
                // The commit would free pages that the tree still has.
                assertThatThrownBy(write::commit).hasMessageContaining("rolled back");
            }
        }
    }

    private static void requireCorrupted(ThrowingCallable walk) {
        assertThatThrownBy(walk).isInstanceOf(DatabaseException.Corrupted.class);
    }

    private void shareBuckets() {
        for (int page = ROOT; page < END - 1; page++) {
            file.leaf(page, page + 1, page + 1);
        }
        file.leaf(END - 1);
    }

    @Test
    void bucketsBelowSharedBranchesAreCheckedOnce() throws IOException {
        for (int page = ROOT; page < END - 2; page++) {
            file.branch(page, page + 1, page + 1);
        }
        file.leaf(END - 2, END - 1);
        file.leaf(END - 1);
        // These pages also have wrong keys, which other findings report.
        List<String> references = findings();
        references.removeIf(text -> !text.contains("multiple references"));
        // Two pages have a single reference: the first one and the last one.
        assertThat(references).hasSize(LEVELS - 1);
    }

    private static List<String> everySharedPageOnce() {
        List<String> texts = new ArrayList<>();
        for (int page = ROOT + 1; page < END; page++) {
            texts.add("page " + page + ": multiple references (stack: [" + page + "])");
        }
        return texts;
    }

    private List<String> findings() throws IOException {
        return new ArrayList<>(file.findings().stream().map(Finding::text).toList());
    }
}
