package dev.plinth.tools.backup;

import dev.plinth.cli.Console;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.StoredCatalog;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.observability.SafeText;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Warnings and errors that tell the operator which keyspaces a snapshot or a restore lacks. */
public final class MissingKeyspaces {
    private static final int NAMES_MAX = 10;

    private MissingKeyspaces() {}

    /**
     * Warns if the main store in a snapshot lists keyspaces, because the snapshot lacks their data.
     * Does nothing if the file cannot be read.
     *
     * @param remedy a sentence that says how to save or restore the keyspaces too
     */
    public static void warn(Console console, Disk disk, Path snapshot, String remedy) {
        Catalog catalog = catalogOf(disk, snapshot);
        if (catalog != null) {
            warn(console, StoredCatalog.live(catalog), remedy);
        }
    }

    /** The catalog in a snapshot; null if the file cannot be read. */
    public static @Nullable Catalog catalogOf(Disk disk, Path snapshot) {
        try (Database database =
                        Database.open(
                                disk,
                                snapshot,
                                StoppedReplicas.DATABASE_OPTIONS.withReadOnly(true));
                ReadTransaction read = database.beginRead()) {
            return StoredCatalog.read(read.root());
        } catch (IOException | DatabaseException _) {
            // Checking the file is the job of snapshot status and restore.
            return null;
        }
    }

    /** Warns that a snapshot lacks the data of these keyspaces. Does nothing if there are none. */
    public static void warn(Console console, List<Keyspace> keyspaces, String remedy) {
        if (!keyspaces.isEmpty()) {
            console.error(
                    "Warning: this snapshot has only the main store, without the data of "
                            + names(keyspaces.stream().map(Keyspace::name).toList())
                            + ". "
                            + remedy);
        }
    }

    /** The lines that name the keyspaces which are newer than a restored state. */
    public static List<String> describeNewer(KeyspaceSource.NewerKeyspaces newer) {
        List<String> lines = new ArrayList<>();
        for (String name : newer.lost()) {
            lines.add(
                    "cannot restore keyspace %s: it was created after the main store's backup ends, or undeleted then, so its settings are lost"
                            .formatted(SafeText.of(name)));
        }
        if (!newer.excluded().isEmpty()) {
            lines.add(
                    "Note: these keyspaces are newer than the state that you have chosen, so it leaves them out: "
                            + newer.excluded().stream()
                                    .map(SafeText::of)
                                    .collect(Collectors.joining(", "))
                            + ". Their backups stay, and plinth ctl keyspace create --from reads them");
        }
        return lines;
    }

    /**
     * Throws a failure that names the keyspaces which a restore lacks, and the remedies. Does
     * nothing if both lists are empty.
     *
     * @param missing keyspaces that the restored catalog lists, but whose data could not be
     *     restored
     * @param lost keyspaces that are newer than the restored catalog, so that their settings are
     *     lost too
     * @param fromFlags the text that follows {@code --from} in the suggested commands
     */
    public static void requireNone(List<String> missing, List<String> lost, String fromFlags)
            throws ToolFailure {
        if (missing.isEmpty() && lost.isEmpty()) {
            return;
        }
        StringBuilder text =
                new StringBuilder("could not restore these keyspaces: ")
                        .append(
                                Stream.concat(missing.stream(), lost.stream())
                                        .sorted()
                                        .map(SafeText::of)
                                        .collect(Collectors.joining(", ")))
                        .append(
                                "\nThe member can start without them. The lines above give the reasons.");
        if (!missing.isEmpty()) {
            text.append("\nOnce the cluster runs, delete each, or restore what is left of it:")
                    .append("\n  plinth ctl keyspace restore NAME --from ")
                    .append(fromFlags);
        }
        if (!lost.isEmpty()) {
            text.append(
                            "\nOnce the cluster runs, create each whose settings are lost, with its port, names and quota:")
                    .append("\n  plinth ctl keyspace create NAME --from ")
                    .append(fromFlags);
        }
        throw ToolFailure.error(text.toString());
    }

    /** Lists names for a message, such as {@code keyspaces blog, shop and 5 more}. */
    public static String names(List<String> names) {
        int shown = Math.min(names.size(), NAMES_MAX);
        return (names.size() == 1 ? "keyspace " : "keyspaces ")
                + SafeText.of(String.join(", ", names.subList(0, shown)))
                + (shown < names.size() ? " and " + (names.size() - shown) + " more" : "");
    }
}
