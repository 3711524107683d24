package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the objects in a target's folder in the order of their names, with one page of them
 * in memory.
 */
final class Listing {
    /** The size of the first page, which takes one request in S3. Most readers need no more. */
    private static final int FIRST_PAGE = 1000;

    /** The size of later pages. It is larger, because a directory is read in full for each page. */
    private static final int LATER_PAGES = 10_000;

    private final Target target;
    private final String folder;
    private String after;
    private List<Target.Item> page = List.of();
    private int requestedPageSize;
    private int position;

    Listing(Target target, String folder, String after) {
        this.target = target;
        this.folder = folder;
        this.after = after;
    }

    /** Returns the next object; null after the last one. */
    Target.@Nullable Item next() throws IOException {
        // A page with fewer objects than requested was the last one.
        if (position == page.size() && page.size() == requestedPageSize) {
            int max = requestedPageSize == 0 ? FIRST_PAGE : LATER_PAGES;
            page = target.list(folder, after, max);
            requestedPageSize = max;
            position = 0;
        }
        if (position == page.size()) {
            return null;
        }
        after = page.get(position).name();
        return page.get(position++);
    }
}
