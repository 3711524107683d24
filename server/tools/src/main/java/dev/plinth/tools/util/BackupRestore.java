package dev.plinth.tools.util;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.AccessRestrictions;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.StoredCatalog;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.tools.backup.BackupKeyspaces;
import dev.plinth.tools.backup.DatabaseBuilder;
import dev.plinth.tools.backup.KeyspaceSource;
import dev.plinth.tools.backup.LaterHistories;
import dev.plinth.tools.backup.MissingKeyspaces;
import dev.plinth.tools.backup.RestoredAccessReport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** {@code plinth util backup restore}: makes a data directory or a snapshot file from a backup. */
record BackupRestore(UtilContext context) {
    static Command command() {
        return new Command("restore", "Makes a data directory or a snapshot file from the backup")
                .describe(
                        """
                        Makes the data directory of a member of a new cluster, with the main store and all
                        keyspaces. Without --to-revision or --to-time, it takes the newest state. Give all members
                        the same flags, apart from their own names and URLs, before you start any of them. Repeat
                        --history to choose the histories of keyspaces too.

                        The cluster ID follows from the restored state, and must be the same for all members.

                        After a failure, no member starts on the directory. Repeat the command; it keeps the keyspaces
                        that are complete. If the backup lacks a keyspace, the command names it, restores the rest,
                        and exits with 1.\
                        """)
                .arguments(ArgumentCount.exactly(0))
                .flags(SnapshotRestore.FLAGS.toArray(Flag[]::new))
                .flags(
                        Flag.text(
                                "output",
                                "",
                                "write this snapshot file of one store instead of a directory"));
    }

    void run(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        if (flags.text("output").isEmpty()) {
            new SnapshotRestore(context)
                    .restore(
                            flags,
                            source.redactedUrl(),
                            database -> restoreMainStore(source, flags, database));
            return;
        }
        for (Flag flag : SnapshotRestore.FLAGS) {
            if (flags.isGiven(flag.name())) {
                throw ToolFailure.badArguments(
                        "--"
                                + flag.name()
                                + " has no effect on --output; give it to snapshot restore");
            }
        }
        Path output = context.path(flags.text("output")).toAbsolutePath();
        writeSnapshot(source, output);
        MissingKeyspaces.warn(
                context.console(),
                context.disk(),
                output,
                "Without --output, this command restores all stores; --from URL/keyspaces/NAME gives the file of one");
        // Warn if the restored state knows no keyspaces, although the backup has some.
        if (Catalog.EMPTY.equals(MissingKeyspaces.catalogOf(context.disk(), output))) {
            RestoredAccessReport.unknownKeyspacesWarning("the backup", source.archive().keyspaces())
                    .forEach(context.console()::error);
        }
    }

    /**
     * Builds the database of the main store, and returns its state and the source of the keyspaces.
     */
    private SnapshotRestore.RestoredMainStore restoreMainStore(
            BackupSource source, ParsedFlags flags, Path database) throws IOException, ToolFailure {
        Map<String, String> keyspaceHistories =
                assignHistories(source, flags.occurrences("history"));
        Moment reached = buildDatabase(source, database);
        if (source.wantsNewestState()) {
            refuseIfClusterAlreadyStarted(source, RestoredCluster.of(flags), database);
        }
        Candidate chosen = source.replayedHistory();
        if (chosen.last().revision() > reached.revision()) {
            context.console()
                    .error(
                            "Note: this leaves out %s later revisions of the main store, up to %s"
                                    .formatted(
                                            chosen.last().revision() - reached.revision(),
                                            chosen.last()));
        }
        // Any later cluster counts, because older releases did not record what they had restored.
        long seenRevision =
                laterHistories(source, reached).stream()
                        .mapToLong(each -> each.last().revision())
                        .reduce(reached.revision(), Math::max);
        BackupKeyspaces keyspaces =
                source.keyspaces(context.disk(), reached)
                        .withHistories(chosen.history().ownerId(), keyspaceHistories);
        return new SnapshotRestore.RestoredMainStore(
                new KeyspaceSource.State(
                        BackupKeyspaces.describe(reached), reached.revision(), seenRevision),
                keyspaces,
                later(source, keyspaces));
    }

    private static LaterHistories later(BackupSource source, BackupKeyspaces keyspaces)
            throws IOException {
        Candidate chosen = source.replayedHistory();
        List<Candidate> histories = laterHistories(source, keyspaces.restoredMoment());
        Set<String> related = new HashSet<>(Set.of(chosen.cluster()));
        source.histories().descendantsOf(chosen).forEach(each -> related.add(each.cluster()));
        histories.stream()
                .map(Candidate::cluster)
                .filter(cluster -> Lineage.isSame(cluster, chosen.cluster()))
                .forEach(related::add);
        return new LaterHistories(keyspaces, histories, related);
    }

    /** The histories that have something from after the restored state, the oldest first. */
    private static List<Candidate> laterHistories(BackupSource source, Moment reached)
            throws IOException {
        Candidate chosen = source.replayedHistory();
        List<Candidate> later = new ArrayList<>();
        if (chosen.last().index() > reached.index()) {
            later.add(chosen);
        }
        List<Candidate> all = source.histories().named(/* name= */ "");
        later.addAll(all.subList(all.indexOf(chosen) + 1, all.size()));
        return later;
    }

    /**
     * Finds the store of each value of {@code --history}. Passes the main store's to the source,
     * and returns the others by their keyspace's name.
     */
    private static Map<String, String> assignHistories(BackupSource source, List<String> given)
            throws IOException, ToolFailure {
        Set<String> names = new LinkedHashSet<>(given);
        names.remove("");
        Map<String, String> byKeyspace = new HashMap<>();
        List<String> ofMain = source.archive().segments();
        if (!ofMain.containsAll(names)) {
            for (String keyspace : source.archive().keyspaces()) {
                for (String segment : source.archive().ofKeyspace(keyspace).segments()) {
                    if (names.remove(segment) && byKeyspace.put(keyspace, segment) != null) {
                        throw ToolFailure.badArguments(
                                "--history names several histories of keyspace "
                                        + SafeText.of(keyspace));
                    }
                }
            }
        }
        // The choice of the main store's history reports a name that no store has.
        for (String name : names) {
            var _ = source.histories().named(name);
        }
        // As with any other flag, the last value counts.
        source.useHistory(given.reversed().stream().filter(names::contains).findFirst().orElse(""));
        return byKeyspace;
    }

    /**
     * Throws if other members of the new cluster were restored and started earlier, and have
     * already added to the backup. All members must begin with the same state, so this member must
     * then not take the backup's newest state.
     *
     * <p>Two signs show this case. The backup has several histories (periods without gaps), because
     * the restored cluster has begun a new one. And the newest state lists this member without
     * client URLs, which means that the member has never started.
     */
    private void refuseIfClusterAlreadyStarted(
            BackupSource source, RestoredCluster cluster, Path database)
            throws IOException, ToolFailure {
        HistoryChoice choice = source.histories();
        // An empty name selects all histories.
        List<Candidate> histories = choice.withoutSuperseded(choice.named(/* name= */ ""));
        ClusterMember self;
        try (Backend backend =
                Backend.open(
                        Database.open(context.disk(), database, StoppedReplicas.DATABASE_OPTIONS),
                        BackendOptions.DEFAULT)) {
            // The ID would not find the member if the others were restored with another token.
            List<String> urls = cluster.self().peerUrls();
            self =
                    Membership.read(backend).list().stream()
                            .filter(each -> each.peerUrls().equals(urls))
                            .findAny()
                            .orElse(null);
        }
        if (histories.size() > 1 && self != null && self.clientUrls().isEmpty()) {
            throw ToolFailure.error(
                    """
                    the newest state is that of a cluster that was restored and started without this member, which must begin with the same state as the others.
                    If they run, add the --history that their restores have printed, probably --history %s, and their --to-time or --to-revision if they had one.
                    If they are lost too, restore all members with --history %s\
                    """
                            .formatted(
                                    histories.get(histories.size() - 2).name(),
                                    histories.getLast().name()));
        }
    }

    /** Replays the backup into a new database file, and returns the state that it has reached. */
    Moment buildDatabase(BackupSource source, Path database) throws IOException, ToolFailure {
        try (DatabaseBuilder builder = new DatabaseBuilder(context.disk(), database)) {
            Moment reached = source.replay(builder);
            builder.finish(reached);
            return reached;
        }
    }

    /** Turns a database file into a snapshot file, by appending its checksum. */
    void appendChecksum(Path database) throws IOException {
        long bytes;
        try (Database built =
                Database.open(
                        context.disk(),
                        database,
                        Options.etcd().withReadOnly(true).withPopulate(false))) {
            bytes = built.view(ReadTransaction::sizeBytes);
        }
        SnapshotCopy.appendChecksum(database, bytes);
    }

    /** Keeps the tenants of later keyspaces out of the main store in a database. */
    private void restrictAccess(BackupSource source, Path database, Moment reached)
            throws IOException, ToolFailure {
        LaterHistories later = later(source, source.keyspaces(context.disk(), reached));
        Catalog last = later.lastCatalog(later.clusters().size());
        if (last.equals(Catalog.EMPTY)) {
            return;
        }
        try (Database built =
                        Database.open(context.disk(), database, StoppedReplicas.DATABASE_OPTIONS);
                WriteTransaction change = built.beginWrite()) {
            Catalog restored = StoredCatalog.read(change.root());
            AccessRestrictions access =
                    AccessRestrictions.of(restored, last, /* mainClients= */ List.of());
            if (!access.changeNothingIn(restored)) {
                StoredCatalog.restrict(change, access);
                change.commit();
                RestoredAccessReport.describe(access).forEach(context.console()::error);
            }
        }
    }

    private void writeSnapshot(BackupSource source, Path output) throws IOException, ToolFailure {
        if (Files.exists(output)) {
            throw ToolFailure.error("--output: " + output + " exists");
        }
        // This is the parent folder.
        Path folder = output.resolveSibling("");
        if (!Files.isDirectory(folder)) {
            throw ToolFailure.error("--output: there is no directory " + folder);
        }
        Path scratch = Files.createTempDirectory(folder, output.getFileName() + ".part");
        Path database = scratch.resolve("db");
        // Also remove both if a signal ends the process, which skips the finally block. The JVM
        // deletes in reverse order, so the file goes before its folder.
        scratch.toFile().deleteOnExit();
        database.toFile().deleteOnExit();
        try {
            restrictAccess(source, database, buildDatabase(source, database));
            appendChecksum(database);
            Files.move(database, output);
            context.disk().syncDirectory(folder);
        } finally {
            Files.deleteIfExists(database);
            Files.delete(scratch);
        }
    }
}
