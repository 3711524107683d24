package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the objects in one folder of a backup's target, in the order of their names. It
 * keeps one page of the listing in memory.
 */
final class Listing {
    /** The size of the first page, which takes one request in S3. Most readers need no more. */
    private static final int FIRST_PAGE_SIZE = 1000;

    /** The size of later pages. It is larger, because a directory is read in full for each page. */
    private static final int LATER_PAGE_SIZE = 10_000;

    private final Target target;
    private final String folder;
    private String startAfterName;
    private List<Target.Item> page = List.of();
    private int requestedPageSize;
    private int position;

    Listing(Target target, String folder, String startAfterName) {
        this.target = target;
        this.folder = folder;
        this.startAfterName = startAfterName;
    }

    /** Returns the next object; null after the last one. */
    Target.@Nullable Item next() throws IOException {
        // A page with fewer objects than requested was the last one.
        if (position == page.size() && page.size() == requestedPageSize) {
            int max = requestedPageSize == 0 ? FIRST_PAGE_SIZE : LATER_PAGE_SIZE;
            page = target.list(folder, startAfterName, max);
            requestedPageSize = max;
            position = 0;
        }
        if (position == page.size()) {
            return null;
        }
        startAfterName = page.get(position).name();
        return page.get(position++);
    }
}
