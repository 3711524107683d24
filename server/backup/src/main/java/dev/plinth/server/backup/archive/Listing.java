package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the objects in one folder of a backup's target, in the order of their names. It
 * keeps one page of the listing in memory.
 */
final class Listing implements Target.Items {
    /** Reads the pages. */
    interface Pages {
        /** The next objects after a name. Fewer than {@code max} mean that there are no more. */
        List<Target.Item> after(String name, int max) throws IOException;
    }

    /** A page of this size takes one request in S3. Most readers need no more. */
    static final int PAGE_SIZE = 1000;

    private final Pages pages;
    private String startAfterName;
    private List<Target.Item> page = List.of();
    private boolean isLastPage;
    private int position;

    Listing(Pages pages, String startAfterName) {
        this.pages = pages;
        this.startAfterName = startAfterName;
    }

    @Override
    public Target.@Nullable Item next() throws IOException {
        if (position == page.size() && !isLastPage) {
            page = pages.after(startAfterName, PAGE_SIZE);
            isLastPage = page.size() < PAGE_SIZE;
            position = 0;
        }
        if (position == page.size()) {
            return null;
        }
        startAfterName = page.get(position).name();
        return page.get(position++);
    }
}
