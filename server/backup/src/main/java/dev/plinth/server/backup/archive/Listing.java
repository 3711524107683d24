package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the objects in a target's folder in the order of their names, with one page of them
 * in memory.
 */
final class Listing {
    /** One request in S3. Most readers need no more. */
    private static final int FIRST_PAGE = 1000;

    /** Larger, because a directory is read in full for each page. */
    private static final int LATER_PAGES = 10_000;

    private final Target target;
    private final String folder;
    private String after;
    private List<Target.Item> page = List.of();
    private int asked;
    private int at;

    Listing(Target target, String folder, String after) {
        this.target = target;
        this.folder = folder;
        this.after = after;
    }

    /** Null after the last one. */
    Target.@Nullable Item next() throws IOException {
        if (at == page.size() && page.size() == asked) {
            int max = asked == 0 ? FIRST_PAGE : LATER_PAGES;
            page = target.list(folder, after, max);
            asked = max;
            at = 0;
        }
        if (at == page.size()) {
            return null;
        }
        after = page.get(at).name();
        return page.get(at++);
    }
}
