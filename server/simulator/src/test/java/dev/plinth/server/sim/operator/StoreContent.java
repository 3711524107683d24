package dev.plinth.server.sim.operator;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.boot.extension.OpenedMember;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What a client finds in a store. Each key is written only once, so the values do not matter.
 *
 * @param keys the revision at which each was written
 */
record StoreContent(long revision, SortedMap<String, Long> keys) {
    /** The newest state. */
    static StoreContent of(OpenedMember store) {
        return at(store, store.store().currentRevision());
    }

    static StoreContent at(OpenedMember store, long revision) {
        SortedMap<String, Long> keys = new TreeMap<>();
        try (ReadView view = store.store().read()) {
            RangeResult pairs =
                    view.range(RangeQuery.of(new byte[1], new byte[0], /* limit= */ 0, revision));
            for (int i = 0; i < pairs.size(); i++) {
                keys.put(new String(pairs.key(i), UTF_8), pairs.modRevision(i));
            }
        }
        return new StoreContent(revision, keys);
    }
}
