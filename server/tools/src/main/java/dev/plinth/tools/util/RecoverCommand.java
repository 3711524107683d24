package dev.plinth.tools.util;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * {@code plinth util recover}: helps a cluster that has lost its quorum. It compares the remaining
 * data directories (the <em>survivors</em>), and prints the steps that bring the cluster back. It
 * changes no file unless a flag asks for that.
 */
record RecoverCommand(UtilContext context, Map<String, String> environment) {
    Command command() {
        return new Command(
                        "recover <data-dir>...",
                        "Compares the directories of stopped members, and prints how to get a cluster that has lost its quorum back")
                .describe(
                        """
                        Give the data directories, or copies of them, of all members that are left. The command says which is the newest and what may be lost, and prints the steps. It does the same for each keyspace, and also compares folders of one keyspace. With --backup-url, it says whether the backup is newer. It changes nothing without --collect-keyspaces.
                        """)
                .flags(
                        Flag.repeated(
                                "wal-dir",
                                "Path to the WAL directory if it is outside the data directory; once for each data directory, in the same order"),
                        Flag.bool(
                                "collect-keyspaces",
                                "Put the newest replica of each keyspace into the newest directory; only when a step says so"),
                        SurvivorBackup.FLAG)
                .arguments(ArgumentCount.atLeast(1))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        String format = flags.text("write-out");
        if (!format.equals("simple") && !format.equals("table")) {
            throw new ToolFailure(ToolFailure.BAD_FEATURE, "unsupported output format");
        }
        List<String> dirs = flags.arguments();
        List<String> walDirs = flags.occurrences("wal-dir");
        if (!walDirs.isEmpty() && walDirs.size() != dirs.size()) {
            throw ToolFailure.badArguments(
                    "--wal-dir is needed once for each data directory, or not at all");
        }
        List<Survivor> survivors = new ArrayList<>();
        for (int i = 0; i < dirs.size(); i++) {
            String dir = dirs.get(i);
            try {
                survivors.add(read(dir, walDirs.isEmpty() ? null : walDirs.get(i), flags));
            } catch (IOException | DatabaseException e) {
                context.console()
                        .println(
                                SafeText.of(
                                        "%s is damaged and left out, although it may have been newer: %s"
                                                .formatted(dir, e.getMessage())));
            }
        }
        if (survivors.isEmpty()) {
            throw ToolFailure.error(
                    "no directory can be used; restore a backup. Without one, plinth util snapshot restore --skip-hash-check"
                            + " takes an intact member/snap/db, which lacks the writes of the last seconds. Then"
                            + " plinth ctl keyspace restore --from takes each folder in keyspaces, so keep them");
        }
        requireOneCluster(survivors);
        try {
            adviseOrCollect(survivors, dirs, walDirs, flags);
        } catch (IOException | DatabaseException e) {
            throw ToolFailure.of(e);
        }
    }

    /**
     * Prints the advice. With {@code --collect-keyspaces}, it instead copies the newest replica of
     * each keyspace into the directory that is to be started with {@code --force-new-cluster}.
     */
    private void adviseOrCollect(
            List<Survivor> survivors, List<String> dirs, List<String> walDirs, ParsedFlags flags)
            throws IOException, ToolFailure {
        boolean collectsKeyspaces = flags.isOn("collect-keyspaces");
        SurvivorBackup backup = SurvivorBackup.of(flags, environment);
        Survivor newest = Collections.max(survivors, RecoveryAdvice.OLDEST_FIRST);
        Path first = context.path(survivors.getFirst().dataDir());
        // The arguments may be the folders of one keyspace's replicas, not those of members.
        if (!collectsKeyspaces && StoppedStore.isReplica(context, first)) {
            // A replica's folder is named NAME.CLUSTER-ID.
            String name = String.valueOf(first.toRealPath().getFileName()).split("\\.", 2)[0];
            context.console()
                    .print(
                            RecoveryAdvice.ofReplicas(
                                    survivors, backup.compareReplica(name, newest)));
            return;
        }
        KeyspaceSurvivors keyspaces = new KeyspaceSurvivors(context);
        List<String> directoryArguments = new ArrayList<>(dirs);
        for (int i = 0; i < dirs.size(); i++) {
            keyspaces.add(dirs.get(i), walDirs.isEmpty() ? null : walDirs.get(i));
        }
        walDirs.forEach(walDir -> directoryArguments.addAll(List.of("--wal-dir", walDir)));
        if (!collectsKeyspaces) {
            context.console()
                    .print(
                            RecoveryAdvice.of(
                                    survivors,
                                    keyspaces.groups(),
                                    directoryArguments,
                                    backup.compare(newest, keyspaces.groups())));
            return;
        }
        Survivor chosen = RecoveryAdvice.directoryToForce(survivors);
        if (chosen == null) {
            throw ToolFailure.error(
                    "these directories have a quorum, so nothing is collected; run the command without --collect-keyspaces");
        }
        try {
            keyspaces.copyNewestInto(chosen);
        } catch (IOException | DatabaseException e) {
            throw ToolFailure.error(
                    "%s. Repeat the command before you start the member, or the keyspaces that were not taken lose their newest writes"
                            .formatted(e.getMessage()));
        }
        context.console()
                .println(
                        "%s has the newest replica of each keyspace. Go on with --force-new-cluster."
                                .formatted(SafeText.of(chosen.dataDir())));
    }

    /**
     * Reads one data directory.
     *
     * @throws IOException if its files are damaged. The command then goes on without it
     * @throws ToolFailure for a mistake of the user, such as a wrong path. That ends the command,
     *     because its advice could be wrong without this directory
     */
    private Survivor read(String dir, @Nullable String walDir, ParsedFlags flags)
            throws IOException, ToolFailure {
        Path data = context.requireFile(dir);
        Path file = DatabaseCommands.databaseFile(data);
        Path logFolder =
                StoppedStore.of(context, data, walDir == null ? null : context.requireFile(walDir))
                        .logFolder();
        if (!Files.isReadable(file)) {
            throw ToolFailure.error(
                    "%s is not the data directory of a member, or belongs to another user: cannot read %s"
                            .formatted(dir, file));
        }
        if (!Files.isReadable(logFolder)) {
            throw ToolFailure.error(
                    "cannot read %s; if the log is elsewhere, name it with --wal-dir"
                            .formatted(logFolder));
        }
        context.console().error("checking " + SafeText.of(dir));
        Options options = Options.etcd().withReadOnly(true).withLockWait(context.lockWait(flags));
        try (Database database = Database.open(context.disk(), file, options)) {
            return SurvivorReader.read(
                    dir, walDir, database, logFolder, MemberLog.read(context.disk(), logFolder));
        } catch (DatabaseException.LockTimeout _) {
            throw ToolFailure.error(dir + " is in use; stop its member first");
        }
    }

    private static void requireOneCluster(List<Survivor> survivors) throws ToolFailure {
        if (survivors.stream().map(Survivor::clusterId).distinct().count() > 1) {
            throw ToolFailure.error(
                    survivors.stream()
                            .map(each -> each.dataDir() + " to " + MemberIds.text(each.clusterId()))
                            .collect(
                                    Collectors.joining(
                                            ", ",
                                            "the directories belong to different clusters: ",
                                            "")));
        }
    }
}
