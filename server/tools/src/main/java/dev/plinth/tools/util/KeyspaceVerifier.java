package dev.plinth.tools.util;

import dev.plinth.cli.Console;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.restore.ContentCheck;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistorySummary;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.tools.backup.ClusterRows;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks the backups of all keyspaces for {@code plinth util backup verify}. It takes the list of
 * keyspaces from the main store's backup, so that it also notices a keyspace whose folder is gone.
 */
record KeyspaceVerifier(BackupSource source, Console console) {
    /**
     * The keyspaces that must have a backup.
     *
     * @param clusterIds their cluster IDs, by name
     * @param mainHistoryId the history ID of the main store that lists them; empty if it is unknown
     */
    private record Expected(Map<String, String> clusterIds, String mainHistoryId) {}

    /** Reads all objects of each keyspace, and returns the names of those that have a fault. */
    List<String> run() throws IOException {
        List<String> folders = source.archive().keyspaces();
        Expected listed = expectedKeyspaces(folders);
        Map<String, String> expected = listed.clusterIds();
        List<String> faulty = new ArrayList<>();
        expected.forEach((name, clusterId) -> {
            List<String> problems = problems(name, clusterId, listed.mainHistoryId());
            problems.forEach(
                    problem -> source.warn(SafeText.of("keyspace " + name + ": " + problem)));
            if (!problems.isEmpty()) {
                faulty.add(SafeText.of(name));
            }
        });
        if (!expected.isEmpty()) {
            console.error(
                    (expected.size() - faulty.size())
                            + " of "
                            + expected.size()
                            + " keyspaces have an intact backup.");
        }
        List<String> unlisted =
                folders.stream().filter(name -> !expected.containsKey(name)).toList();
        if (!unlisted.isEmpty()) {
            console.error(
                    "Note: this leaves out keyspaces that the main store's backup does not list, such as deleted ones: "
                            + SafeText.of(String.join(", ", unlisted))
                            + ". "
                            + BackupInspector.ONE_KEYSPACE_ADVICE);
        }
        return faulty;
    }

    /**
     * Returns the keyspaces that must have a backup: their cluster IDs, by name. If the main
     * store's backup cannot be read, it returns the folders' names with empty IDs.
     */
    private Expected expectedKeyspaces(List<String> folders) {
        String mainHistoryId = "";
        Map<String, String> expected = new TreeMap<>();
        try {
            ClusterRows rows = new ClusterRows();
            HistoryChoice.Candidate newest =
                    source.histories()
                            .choose(/* name= */ "", RestoreGoal.NEWEST, /* warnings= */ _ -> {});
            mainHistoryId = newest.history().ownerId();
            rows.read(source.archive(), newest.history());
            for (Keyspace each : rows.catalog().keyspaces()) {
                if (each.state() == Keyspace.State.ACTIVE) {
                    expected.put(each.name(), MemberIds.text(each.clusterId()));
                }
            }
        } catch (IOException e) {
            if (!folders.isEmpty()) {
                source.warn(
                        "cannot read the list of keyspaces, so one without a folder goes unnoticed: "
                                + SafeText.of(Failures.text(e)));
            }
            folders.forEach(name -> expected.put(name, ""));
        }
        return new Expected(expected, mainHistoryId);
    }

    /**
     * Reads all objects in a keyspace's backup, and returns the problems.
     *
     * @param clusterId tells this keyspace from others that have had the same name; empty to check
     *     the histories of all of them
     */
    private List<String> problems(String name, String clusterId, String mainHistoryId) {
        List<String> problems = new ArrayList<>();
        try {
            Archive archive = source.archive().ofKeyspace(name);
            HistoryChoice choice = new HistoryChoice(archive);
            if (!clusterId.isEmpty()) {
                choice.restrictToKeyspace(clusterId);
                // This chooses as a restore does, and throws if that would fail.
                HistoryChoice ofRestore = new HistoryChoice(archive);
                ofRestore.restrictToKeyspace(clusterId);
                ofRestore.restrictToClusterId(clusterId);
                ofRestore.preferMainStore(mainHistoryId);
                var _ =
                        ofRestore.choose(
                                /* name= */ "", RestoreGoal.NEWEST, /* warnings= */ _ -> {});
            }
            for (HistoryChoice.Candidate candidate : choice.named(/* name= */ "")) {
                ContentCheck check = ContentCheck.of(archive, candidate.history(), source);
                problems.addAll(HistorySummary.of(archive, candidate.history(), check).problems());
                // An object that cannot be decrypted needs another key. One message about that is
                // enough.
                check.undecryptable().values().stream().limit(1).forEach(problems::add);
            }
        } catch (IOException e) {
            problems.add(Failures.text(e));
        }
        return problems;
    }
}
