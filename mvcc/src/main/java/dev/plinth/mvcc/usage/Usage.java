package dev.plinth.mvcc.usage;

import java.util.List;

/**
 * The space that the keys below a prefix take, in groups of keys that share a longer prefix.
 *
 * @param revision the revision that was measured
 * @param largest the largest groups, largest first, with exact figures
 * @param rest all other groups together, with an empty prefix
 * @param total all groups together, with an empty prefix
 */
public record Usage(long revision, List<PrefixUsage> largest, PrefixUsage rest, PrefixUsage total) {
    /** Copies the list. */
    public Usage {
        largest = List.copyOf(largest);
    }
}
