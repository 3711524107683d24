package dev.plinth.tools.backup;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Where a restore of the whole cluster finds the data of the keyspaces: a continuous backup, or the
 * file of {@code snapshot save --all-stores}. Thread-safe.
 */
public interface KeyspaceSource {
    /** The source for an ordinary snapshot, which has no keyspace's data. */
    KeyspaceSource NONE =
            new KeyspaceSource() {
                @Override
                public KeyspaceData find(Keyspace keyspace) throws MissingDataException {
                    throw new MissingDataException("the snapshot has only the main store");
                }

                @Override
                public String backupSourceFlags() {
                    return "FILE";
                }
            };

    /**
     * Thrown if the source lacks a keyspace or its data is damaged. Another attempt with the same
     * flags cannot help.
     */
    final class MissingDataException extends Exception {
        private static final long serialVersionUID = 1;

        private final boolean needsOtherFlags;

        public MissingDataException(String reason) {
            this(reason, /* needsOtherFlags= */ false);
        }

        MissingDataException(String reason, boolean needsOtherFlags) {
            super(reason);
            this.needsOtherFlags = needsOtherFlags;
        }

        /** Whether the data is there, and only a key or the choice of a history is missing. */
        public boolean needsOtherFlags() {
            return needsOtherFlags;
        }
    }

    /**
     * The state to which a store was restored.
     *
     * @param text describes the state for the operator. Two members get the same text only if they
     *     have restored the same state
     * @param revision the restored revision; 0 if the source does not know it
     * @param seenRevision the highest revision that clients are known to have seen
     */
    record State(String text, long revision, long seenRevision) {
        /** Creates a state for a source that knows nothing about revisions. */
        public static State of(String text) {
            return new State(text, /* revision= */ 0, /* seenRevision= */ 0);
        }

        /**
         * Returns this state or {@code other}, whichever is further behind its {@code
         * seenRevision}.
         */
        public State worseOf(State other) {
            return other.seenRevision - other.revision > seenRevision - revision ? other : this;
        }
    }

    /**
     * The names of the keyspaces that are newer than the restored state.
     *
     * @param lost the keyspaces whose creation the main store's backup has missed
     * @param excluded the keyspaces that belong to a later moment or history than the chosen one
     */
    record NewerKeyspaces(List<String> lost, List<String> excluded) {}

    /** One keyspace's data in the source. */
    interface KeyspaceData {
        /**
         * Identifies the content, so that a repeated restore can skip work that it has done. The ID
         * stays the same as long as {@link #writeTo} gives the same state.
         */
        String contentId();

        /** Creates the database file. */
        State writeTo(Path database) throws IOException, MissingDataException;
    }

    /**
     * Looks for a keyspace of the restored catalog.
     *
     * @throws IOException if the source cannot be read now
     */
    KeyspaceData find(Keyspace keyspace) throws IOException, MissingDataException;

    /**
     * Looks for keyspaces that are newer than the restored catalog. The default finds none. A
     * continuous backup overrides this, because it may have data from after the restored state.
     */
    default NewerKeyspaces newerKeyspaces(Catalog restored) throws IOException {
        return new NewerKeyspaces(List.of(), List.of());
    }

    /**
     * The names of all keyspaces that the source has data of, including those that the restored
     * state does not know. The default returns none; a continuous backup overrides it.
     */
    default List<String> names() throws IOException {
        return List.of();
    }

    /**
     * Returns what must follow {@code ctl keyspace restore --from} to read this source: the flag's
     * value, and any further flags. Messages use it to advise the operator.
     */
    String backupSourceFlags();
}
