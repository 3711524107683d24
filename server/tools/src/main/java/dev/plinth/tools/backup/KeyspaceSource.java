package dev.plinth.tools.backup;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Where a restore of the whole cluster finds the keyspaces. Any thread. */
public interface KeyspaceSource {
    /** For a snapshot of one store. */
    KeyspaceSource NONE =
            new KeyspaceSource() {
                @Override
                public Part find(Keyspace keyspace) throws LackingException {
                    throw new LackingException("the snapshot has only the main store");
                }

                @Override
                public String fromFlags() {
                    return "FILE";
                }
            };

    /** The source lacks a keyspace or has it damaged, so that another attempt cannot help. */
    final class LackingException extends Exception {
        private static final long serialVersionUID = 1;

        public LackingException(String reason) {
            super(reason);
        }
    }

    /**
     * What a store was restored to.
     *
     * @param text for the operator. It is the same on two members only if their states are
     * @param revision 0 if the source does not tell
     * @param seenRevision the highest that clients are known to have seen
     */
    record State(String text, long revision, long seenRevision) {
        /** For a source that knows nothing about revisions. */
        public static State of(String text) {
            return new State(text, 0, 0);
        }

        /** Whichever of the two is further behind its clients. */
        public State worse(State other) {
            return other.seenRevision - other.revision > seenRevision - revision ? other : this;
        }
    }

    /**
     * The names of the keyspaces that are newer than the restored state.
     *
     * @param lost those whose creation the main store's backup has missed
     * @param excluded those that belong to a later moment or history than the chosen one
     */
    record Later(List<String> lost, List<String> excluded) {}

    /** What the source has of one keyspace. */
    interface Part {
        /** Stays the same as long as {@link #writeTo} gives the same state. */
        String key();

        /** Creates the database file. */
        State writeTo(Path database) throws IOException, LackingException;
    }

    /**
     * Looks for a keyspace of the restored catalog.
     *
     * @throws IOException if the source cannot be read now
     */
    Part find(Keyspace keyspace) throws IOException, LackingException;

    /** Looks for keyspaces that are newer than the restored catalog. */
    default Later later(Catalog restored) throws IOException {
        return new Later(List.of(), List.of());
    }

    /** The names of its keyspaces of any time, which the restored state need not know. */
    default List<String> names() throws IOException {
        return List.of();
    }

    /** What to give {@code --from} of {@code ctl keyspace restore}, with further flags. */
    String fromFlags();
}
