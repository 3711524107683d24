package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.DamagedKeys;
import dev.plinth.pagestore.error.DamagedPage;
import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Records and logs the database pages that do not match their checksums, whichever reader finds
 * them. Any thread may use this class.
 */
public final class PageDamage {
    /**
     * The maximum number of pages to log, because a failing disk may damage any number of pages.
     * Each page is logged only once, because clients may ask for the same keys again and again.
     */
    private static final int LOGGED_PAGES_MAX = 1000;

    private final @Nullable MarkFile mark;
    private final Log log;
    private final Set<Long> loggedPages = new HashSet<>();
    private @Nullable String unreportedDamage;

    /**
     * @param mark the marker file that makes the next start repair the files; null if the member
     *     does not repair itself
     */
    public PageDamage(@Nullable MarkFile mark, Log log) {
        this.mark = mark;
        this.log = log;
    }

    /**
     * Records a damaged page. The keys on the page appear only in the log and not in the error,
     * because the client that has read the page may have no permission for some of them.
     */
    synchronized void record(DamagedPage page) {
        if (loggedPages.size() == LOGGED_PAGES_MAX || !loggedPages.add(page.error().page())) {
            return;
        }
        String text = String.valueOf(page.error().getMessage());
        unreportedDamage = text;
        log.error(
                "a page of the database is damaged",
                "error",
                text,
                "keys",
                DamagedKeys.of(page),
                "remedy",
                "see \"Damaged files\" in docs/operate/troubleshooting.md");
        if (mark != null && loggedPages.size() == 1) {
            // Write the marker file at once. If one of the member's loops has read the page, the
            // process is about to end.
            try {
                mark.set(text);
            } catch (IOException e) {
                log.warn("cannot mark the member for a repair", "error", e.getMessage());
            }
        }
    }

    /** Number of damaged pages that readers have met in the current file. */
    public synchronized int pageCount() {
        return loggedPages.size();
    }

    /** Call this when another file takes the database's place, or all pages are found intact. */
    public synchronized void forget() {
        loggedPages.clear();
        unreportedDamage = null;
    }

    /** Describes damage that was found since the last call; null if there is none. */
    public synchronized @Nullable String takeUnreportedDamage() {
        String taken = unreportedDamage;
        unreportedDamage = null;
        return taken;
    }
}
