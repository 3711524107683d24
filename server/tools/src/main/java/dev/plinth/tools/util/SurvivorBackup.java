package dev.plinth.tools.util;

import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupUrl;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.FileTarget;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.observability.SafeText;
import dev.plinth.tools.backup.BackupComparison;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Writes the lines of {@code plinth util recover} that say whether the continuous backup has writes
 * which the remaining data directories lack.
 *
 * @param url the cluster's backup; empty if it is not known
 */
record SurvivorBackup(String url, Map<String, String> environment) {
    static final Flag FLAG =
            Flag.text(
                    "backup-url",
                    "",
                    "Compare the directories with this continuous backup, which may be newer; the default is ETCD_BACKUP_URL");

    private static final String NOT_COMPARED =
            "A backup may have writes that these directories lack. If the cluster has a --backup-url,"
                    + " repeat this command with that flag before you follow the steps.";

    static SurvivorBackup of(ParsedFlags flags, Map<String, String> environment) {
        return new SurvivorBackup(
                flags.isGiven(FLAG.name())
                        ? flags.text(FLAG.name())
                        : environment.getOrDefault("ETCD_BACKUP_URL", ""),
                environment);
    }

    /** Compares the newest main store, and the newest replica of each keyspace. */
    List<String> compare(Survivor main, List<KeyspaceSurvivors.Group> keyspaces)
            throws ToolFailure {
        return withArchive(archive -> {
            BackupComparison result = compare(archive, "the main store", main);
            List<String> lines = new ArrayList<>(List.of(result.text()));
            if (result.mayBeNewer()) {
                lines.add(
                        "The steps below lose what only the backup has. To keep that, restore the"
                                + " backup instead, as docs/operate/disaster.md describes.");
            }
            int mainLines = lines.size();
            for (KeyspaceSurvivors.Group each : keyspaces) {
                if (!each.intactReplicas().isEmpty()) {
                    BackupComparison own =
                            compare(
                                    archive.ofKeyspace(each.name()),
                                    "keyspace " + each.name(),
                                    each.newest().survivor());
                    if (own.mayBeNewer()) {
                        lines.add(own.text());
                    }
                }
            }
            if (lines.size() > mainLines) {
                lines.add(
                        "After the steps below, plinth ctl keyspace restore with --from and that"
                                + " --history brings a keyspace's writes back. Keep its clients away"
                                + " until then.");
            }
            return lines;
        });
    }

    /** Compares the newest replica of one keyspace. */
    List<String> compareReplica(String keyspace, Survivor replica) throws ToolFailure {
        return withArchive(archive ->
                List.of(
                        compare(archive.ofKeyspace(keyspace), "keyspace " + keyspace, replica)
                                .text()));
    }

    private static BackupComparison compare(Archive archive, String store, Survivor newest) {
        return BackupComparison.of(archive, store, newest.clusterId(), newest.lastIndex());
    }

    private List<String> withArchive(Function<Archive, List<String>> work) throws ToolFailure {
        if (url.isEmpty()) {
            return List.of(NOT_COMPARED);
        }
        try {
            Libraries libraries = Libraries.load();
            try (Target target =
                    BackupUrl.open(url, environment, libraries, FileTarget.Reserve.NONE)) {
                return work.apply(new Archive(target, libraries, /* keys= */ null));
            }
        } catch (IOException e) {
            throw ToolFailure.error(
                    "--backup-url: %s. To do without the comparison, give --backup-url=''"
                            .formatted(SafeText.of(Failures.text(e))));
        }
    }
}
