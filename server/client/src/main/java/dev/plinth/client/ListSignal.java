package dev.plinth.client;

import java.util.List;

/**
 * What the cursor of {@link Watches#listAndWatch} delivers: pages of the list, and then changes and
 * progress.
 */
public sealed interface ListSignal {
    /**
     * One page of the list: the items at a revision.
     *
     * @param items in key order
     * @param isFirst whether this page starts a new list, which replaces everything delivered
     *     before
     * @param isLast whether this page ends the list; changes after its revision follow
     */
    record Items(long revision, List<KeyValue> items, boolean isFirst, boolean isLast)
            implements ListSignal {}

    /**
     * All changes of one or more whole revisions.
     *
     * @param items in the order in which the changes were made
     */
    record Changes(Header header, List<WatchItem> items) implements ListSignal {}

    /** All changes up to the header's revision have been delivered. */
    record Progress(Header header) implements ListSignal {}
}
