package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.index.KeyIndex;

/**
 * The newest state of a {@link KeyValueStore} that readers may see. Each write transaction
 * publishes a new one.
 *
 * @param backend the database; a leader's snapshot replaces it together with the index
 * @param index the index, which keeps its older versions while readers use them
 * @param root reference to the root node of the index at this revision
 * @param revision the revision of the last visible transaction
 */
record PublishedState(Backend backend, KeyIndex index, int root, long revision) {}
