package dev.plinth.tools.backup;

import dev.plinth.keyspaces.catalog.AccessRestrictions;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.StoredCatalog;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.DirectoryFence;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tells the operator after a restore which clients may use the main store and the keyspaces. A
 * restore brings back the access rules of the restored state, which may admit clients that were
 * shut out since. Only a backup shows the later rules of the cluster that is being replaced.
 */
public final class RestoredAccessReport {
    private static final int NAMES_MAX = 20;
    private static final String UNLISTED_CLIENTS =
            "every client that no keyspace lists or has listed";

    private RestoredAccessReport() {}

    /**
     * Returns the lines to print. There are none if nothing shows that the cluster has had
     * keyspaces.
     *
     * @param dataDir the restored data directory
     */
    public static List<String> describe(Catalog catalog, KeyspaceSource source, Path dataDir)
            throws IOException {
        if (!catalog.equals(Catalog.EMPTY)) {
            return describeCatalog(catalog);
        }
        List<String> backedUpKeyspaces = source.names();
        return backedUpKeyspaces.isEmpty()
                ? warningFromMovedDirectory(dataDir)
                : unknownKeyspacesWarning("the backup", backedUpKeyspaces);
    }

    /** Returns the lines that say what a restore has added to the restored rules. */
    public static List<String> describe(AccessRestrictions added) {
        List<String> lines = new ArrayList<>();
        if (added.closesMain()) {
            lines.add(
                    "The main store was open in the restored state, and the restore has closed it."
                            + " plinth ctl keyspace update main --add-client-name admits more than"
                            + " its listed clients");
        }
        List<String> retired = new ArrayList<>(added.retiredNames().serverNames());
        retired.addAll(added.retiredNames().clientNames());
        if (!retired.isEmpty()) {
            lines.add("These names of later tenants count as former tenants: " + join(retired));
        }
        return lines;
    }

    /**
     * Returns a warning that the restored state has no keyspaces although the cluster has had some.
     * Returns no lines if {@code names}, the names of those keyspaces, is empty.
     *
     * @param place where the keyspaces were found, such as "the backup"
     */
    public static List<String> unknownKeyspacesWarning(String place, List<String> names) {
        return names.isEmpty()
                ? List.of()
                : List.of(
                        "Warning: this state knows no keyspaces, although "
                                + place
                                + " has "
                                + MissingKeyspaces.names(names)
                                + ". The main store will admit every client, including their tenants."
                                + " To prevent that, run plinth ctl keyspace update main --client-name"
                                + " NAMES --admit listed before clients can reach it");
    }

    /**
     * Says which former data directory has the mark of a cluster with client names or server names;
     * null if none has.
     */
    public static @Nullable String tenantsOfMovedDirectory(Path dataDir) {
        for (Path moved : movedDirectories(dataDir)) {
            if (isMarkOfTenants(moved.resolve(DataDir.PROXY))) {
                return "the cluster in " + SafeText.of(moved.toString()) + " has kept them out";
            }
        }
        return null;
    }

    private static boolean isMarkOfTenants(Path file) {
        try {
            return Files.isRegularFile(file)
                    && DirectoryFence.parse(Files.readString(file))
                            .contains(DirectoryFence.Reason.TENANTS);
        } catch (IOException _) {
            // A file that cannot be read may be such a mark.
            return true;
        }
    }

    /** Operators move the former data directory aside, usually by adding a suffix to its name. */
    private static List<Path> movedDirectories(Path dataDir) {
        Path absolute = AbsolutePath.of(dataDir);
        String dataName = String.valueOf(absolute.getFileName());
        // resolveSibling("") is the parent folder.
        return namesIn(absolute.resolveSibling("")).stream()
                .filter(sibling -> sibling.startsWith(dataName) && !sibling.equals(dataName))
                .map(absolute::resolveSibling)
                .toList();
    }

    /** Looks for keyspaces in the former data directory, and returns the warning about them. */
    private static List<String> warningFromMovedDirectory(Path dataDir) {
        for (Path moved : movedDirectories(dataDir)) {
            // The name of a keyspace's folder is the keyspace's name, a dot and its cluster ID.
            List<String> names =
                    namesIn(moved.resolve("keyspaces")).stream()
                            .filter(name -> name.indexOf('.') > 0)
                            .map(name -> name.substring(0, name.indexOf('.')))
                            .distinct()
                            .toList();
            if (!names.isEmpty()) {
                return unknownKeyspacesWarning(SafeText.of(moved.toString()), names);
            }
        }
        return List.of();
    }

    /** Returns the sorted names in a folder; none if it cannot be read. */
    private static List<String> namesIn(Path folder) {
        try (Stream<Path> files = Files.list(folder)) {
            return files.map(file -> String.valueOf(file.getFileName())).sorted().toList();
        } catch (IOException | UncheckedIOException _) {
            return List.of();
        }
    }

    private static List<String> describeCatalog(Catalog catalog) {
        List<String> lines = new ArrayList<>();
        lines.add(
                "Clients get the access that they had in the restored state, even if you have shut"
                        + " them out since:");
        lines.add(
                "  the main store admits "
                        + (catalog.access().mainAdmitsOnlyListed()
                                ? describeAdmitted(catalog.mainAddress().clientNames())
                                : UNLISTED_CLIENTS));
        List<Keyspace> live = StoredCatalog.live(catalog);
        List<String> unrestricted =
                live.stream()
                        .filter(each -> each.address().clientNames().isEmpty())
                        .map(Keyspace::name)
                        .toList();
        if (!unrestricted.isEmpty()) {
            lines.add(
                    "  " + UNLISTED_CLIENTS + " can reach " + MissingKeyspaces.names(unrestricted));
        }
        List<String> tenants =
                live.stream().flatMap(each -> each.address().clientNames().stream()).toList();
        if (!tenants.isEmpty()) {
            lines.add(
                    "  the keyspaces with client names admit "
                            + describeAdmitted(tenants)
                            + "; plinth ctl keyspace list shows which admits whom");
        }
        if (catalog.access().routesByName()) {
            lines.add(
                    "  etcd and Plinth up to 0.4.0 may give the main store to tenants, so do not"
                            + " start them on this directory while tenants can connect");
        }
        return lines;
    }

    private static String describeAdmitted(List<String> clientNames) {
        List<String> names = clientNames.stream().distinct().sorted().toList();
        if (names.isEmpty()) {
            return "only clients of a unix:// socket";
        }
        return (names.size() == 1 ? "only client name " : "only client names ") + join(names);
    }

    private static String join(List<String> names) {
        int more = names.size() - NAMES_MAX;
        return names.stream().limit(NAMES_MAX).map(SafeText::of).collect(Collectors.joining(", "))
                + (more > 0 ? " and " + more + " more" : "");
    }
}
