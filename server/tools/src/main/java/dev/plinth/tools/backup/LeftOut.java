package dev.plinth.tools.backup;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.StoredCatalog;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.shared.observe.SafeText;
import dev.plinth.tools.text.Console;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Says which keyspaces a snapshot of the main store names, but does not contain. */
public final class LeftOut {
    private static final int NAMES_MAX = 10;

    private LeftOut() {}

    /**
     * Warns if a snapshot has a list of keyspaces. A file that cannot be read has none.
     *
     * @param remedy a sentence that says how to get them
     */
    public static void warn(Console console, Disk disk, Path snapshot, String remedy) {
        try (Database database =
                        Database.open(disk, snapshot, StoppedReplicas.DATABASE.withReadOnly(true));
                ReadTransaction read = database.beginRead()) {
            warn(console, StoredCatalog.live(read.root()), remedy);
        } catch (IOException | DatabaseException _) {
            // Checking the file is the job of snapshot status and restore.
        }
    }

    /** The same for a list that was read already. */
    public static void warn(Console console, List<Keyspace> keyspaces, String remedy) {
        if (!keyspaces.isEmpty()) {
            console.error(
                    "Warning: this snapshot has only the main store, without the data of "
                            + names(keyspaces.stream().map(Keyspace::name).toList())
                            + ". "
                            + remedy);
        }
    }

    /** Such as {@code keyspaces blog, shop and 5 more}. */
    public static String names(List<String> names) {
        int shown = Math.min(names.size(), NAMES_MAX);
        return (names.size() == 1 ? "keyspace " : "keyspaces ")
                + SafeText.of(String.join(", ", names.subList(0, shown)))
                + (shown < names.size() ? " and " + (names.size() - shown) + " more" : "");
    }
}
