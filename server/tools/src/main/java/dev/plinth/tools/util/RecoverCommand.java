package dev.plinth.tools.util;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.shared.observe.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.tools.cli.ArgumentCount;
import dev.plinth.tools.cli.Command;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** {@code recover}: advises a person whose cluster has lost its quorum. It changes no file. */
record RecoverCommand(UtilContext context) {
    Command command() {
        return new Command(
                        "recover <data-dir>...",
                        "Compares the directories of stopped members, and prints how to get a cluster that has lost its quorum back")
                .describe(
                        """
                        Give the data directories, or copies of them, of all members that are left. The command says which is the newest and what may be lost, and prints the steps. It changes nothing.
                        """)
                .flags(
                        Flag.repeated(
                                "wal-dir",
                                "Path to the WAL directory if it is outside the data directory; once for each data directory, in the same order"))
                .arguments(ArgumentCount.atLeast(1))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        String format = flags.text("write-out");
        if (!format.equals("simple") && !format.equals("table")) {
            throw new ToolFailure(ToolFailure.BAD_FEATURE, "unsupported output format");
        }
        List<String> dirs = flags.arguments();
        List<String> walDirs = flags.uses("wal-dir");
        if (!walDirs.isEmpty() && walDirs.size() != dirs.size()) {
            throw ToolFailure.arguments(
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
                    "no directory can be used; restore a backup. An intact member/snap/db serves as one: plinth util snapshot restore --skip-hash-check");
        }
        requireOneCluster(survivors);
        boolean hasKeyspaces = false;
        for (String dir : dirs) {
            hasKeyspaces |= Files.isDirectory(context.requireFile(dir).resolve("keyspaces"));
        }
        context.console().print(RecoveryAdvice.of(survivors, hasKeyspaces));
    }

    /**
     * A mistake of the user ends the command, so that it gives no advice without a directory that
     * is intact.
     */
    private Survivor read(String dir, @Nullable String walDir, ParsedFlags flags)
            throws IOException, ToolFailure {
        Path data = context.requireFile(dir);
        Path file = DatabaseCommands.database(data);
        Path folder = walDir == null ? data.resolve("member/wal") : context.requireFile(walDir);
        if (!Files.isReadable(file)) {
            throw ToolFailure.error(
                    "%s is not the data directory of a member, or belongs to another user: cannot read %s"
                            .formatted(dir, file));
        }
        if (!Files.isReadable(folder)) {
            throw ToolFailure.error(
                    "cannot read %s; if the log is elsewhere, name it with --wal-dir"
                            .formatted(folder));
        }
        context.console().error("checking " + SafeText.of(dir));
        Options options = Options.etcd().withReadOnly(true).withLockWait(context.lockWait(flags));
        try (Database database = Database.open(context.disk(), file, options)) {
            return SurvivorReader.read(
                    dir, walDir, database, folder, MemberLog.read(context.disk(), folder));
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
