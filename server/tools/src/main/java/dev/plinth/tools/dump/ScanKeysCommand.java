package dev.plinth.tools.dump;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoNumbers;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.inspect.RawPages;
import dev.plinth.pagestore.inspect.RawRun;
import dev.plinth.pagestore.inspect.SavedChecksums;
import dev.plinth.tools.dump.BucketDecoder.RevisionBytes;
import java.io.IOException;

/**
 * {@code plinth dump-db scan-keys}: prints the keys on all leaf pages of a database file. It does
 * not use the tree, so it also finds keys on freed pages.
 */
final class ScanKeysCommand extends DumpDbCommand {
    /** Pages 0 and 1 are meta pages. */
    private static final int FIRST_PAGE = 2;

    private static final String LEAF = "leaf";

    ScanKeysCommand(DumpContext context) {
        super(
                context,
                new Command(
                        "scan-keys [data dir or db file path] [start revision]",
                        "scan-keys scans all the key-value pairs starting from a specific revision"
                                + " in the key space."),
                /* argumentsMin= */ 2);
    }

    @Override
    void dump() throws CommandFailure, IOException {
        long startRevision = GoNumbers.parseInt(argument(1));
        // Warn of pages that do not match their saved checksums. The predicate selects all pages.
        SavedChecksums.warnings(context().disk(), file(), context().clock(), _ -> true)
                .forEach(context()::log);
        try (RawPages pages = RawPages.open(context().disk(), file())) {
            // The number of pages in use. It may be damaged, and it is unsigned, so a negative
            // value stands for a huge one.
            long highWaterMark = pages.highWaterMark();
            long end =
                    highWaterMark < 0
                            ? pages.pagesInFile()
                            : Math.min(highWaterMark, pages.pagesInFile());
            for (long page = FIRST_PAGE; page < end; ) {
                page += printPage(pages, page, startRevision);
            }
        }
    }

    /**
     * Prints the keys of a page. Returns the number of pages that it spans: a page with large
     * entries continues on the overflow pages after it.
     */
    private long printPage(RawPages pages, long page, long startRevision) {
        try (RawRun rawPage = pages.read(page)) {
            if (rawPage.type().equals(LEAF)) {
                printLeaf(rawPage, page, startRevision);
            }
            return rawPage.overflow() + 1;
        } catch (DatabaseException e) {
            context()
                    .log("Reading page " + page + " failed: " + e.getMessage() + ". Continuing...");
            return 1;
        }
    }

    private void printLeaf(RawRun rawPage, long page, long startRevision) {
        for (int i = 0; i < rawPage.count(); i++) {
            if (rawPage.isBucket(i)) {
                // The page belongs to the list of buckets and has no revisions.
                return;
            }
            byte[] key = rawPage.key(i);
            try {
                RevisionBytes revision = RevisionBytes.of(key);
                if (revision.main() < startRevision) {
                    continue;
                }
                String place = "pageID=" + page + ", index=" + i + "/" + (rawPage.count() - 1);
                context()
                        .out()
                        .println(place + ", " + BucketDecoder.text("key", key, rawPage.value(i)));
            } catch (InvalidProtocolBufferException e) {
                // Probably a page of another bucket, where no key is a revision.
                String place = "pageID: " + page + ", index: " + i;
                context().log("Decoding revision failed, " + place + ", " + e.getMessage());
                return;
            }
        }
    }
}
