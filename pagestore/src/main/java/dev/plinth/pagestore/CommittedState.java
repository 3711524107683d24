package dev.plinth.pagestore;

import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.ConsistencyChecker;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.freelist.FreePages;
import dev.plinth.walio.io.Mapping;
import java.util.function.Consumer;

/**
 * The version of the database that one commit has created: its meta page, and a mapping that
 * contains all its pages. Transactions begin from such a state. Immutable and compared by identity.
 */
final class CommittedState {
    private final Meta meta;
    private final Pages pages;
    private final Mapping mapping;
    private final long mark;

    CommittedState(Meta meta, Pages pages, Mapping mapping, long mark) {
        this.mark = mark;
        this.meta = meta;
        this.pages = pages;
        this.mapping = mapping;
    }

    static CommittedState of(PageFile file, Meta meta, long mark) {
        return new CommittedState(meta, file.pages(meta.highWaterMark()), file.mapping(), mark);
    }

    Meta meta() {
        return meta;
    }

    Pages pages() {
        return pages;
    }

    Mapping mapping() {
        return mapping;
    }

    /**
     * The application may save records of its own beside the database file. This hash identifies
     * the records that belong to this state; see {@link WriteTransaction#setMark}.
     */
    long mark() {
        return mark;
    }

    long txid() {
        return meta.txid();
    }

    void check(long[] freePages, CheckOptions options, Consumer<Finding> findings) {
        new ConsistencyChecker(pages, meta, freePages, options, findings).run();
    }

    /**
     * Checks the consistency of this state. The free pages are taken from its stored freelist. If
     * it has none, all pages that no tree uses count as free.
     */
    void check(CheckOptions checkOptions, Consumer<Finding> findings) {
        long[] freePages;
        try {
            freePages = FreePages.forCheck(meta, pages);
        } catch (DatabaseException.Corrupted e) {
            // bbolt panics here, and its check reports that with this prefix.
            findings.accept(new Finding(Finding.Kind.UNREADABLE, e.page(), "panic: " + e.reason()));
            freePages = new long[0];
        }
        check(freePages, checkOptions, findings);
    }
}
