package dev.plinth.tools.util;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.tools.backup.DatabaseBuilder;
import dev.plinth.tools.cli.ArgumentCount;
import dev.plinth.tools.cli.Command;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/** {@code backup restore}: makes a data directory or a snapshot file from a backup. */
record BackupRestore(UtilContext context) {
    static Command command() {
        return new Command("restore", "Makes a data directory or a snapshot file from the backup")
                .describe(
                        """
                        Makes the data directory of a member of a new cluster, like snapshot restore. Without
                        --to-revision or --to-time, it takes the newest state. Give all members of a cluster the
                        same revision and history, or restore them from one file that --output has written.\
                        """)
                .arguments(ArgumentCount.exactly(0))
                .flags(SnapshotRestore.FLAGS.toArray(Flag[]::new))
                .flags(Flag.text("output", "", "write this snapshot file instead of a directory"));
    }

    void run(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        if (flags.text("output").isEmpty()) {
            long[] revision = new long[1];
            new SnapshotRestore(context)
                    .restore(
                            flags,
                            flags.text("from"),
                            database -> revision[0] = build(source, database));
            warnOfSmallBump(source, revision[0], flags.number("bump-revision"));
            return;
        }
        for (Flag flag : SnapshotRestore.FLAGS) {
            if (flags.isGiven(flag.name())) {
                throw ToolFailure.arguments(
                        "--"
                                + flag.name()
                                + " has no effect on --output; give it to snapshot restore");
            }
        }
        writeSnapshot(source, context.path(flags.text("output")).toAbsolutePath());
    }

    /**
     * An earlier restore may have bumped the revision too. The bump is not raised here, because all
     * members must get the same one, also if the others already run and add to the backup.
     */
    private static void warnOfSmallBump(BackupSource source, long revision, long bump)
            throws IOException {
        long highest = source.choice().highestRevision();
        if (bump > 0 && highest - revision >= bump) {
            source.warn(
                    String.format(
                            Locale.ROOT,
                            "the cluster would start at revision %d, but clients have already seen %d, and would"
                                    + " miss changes. Delete the data directory, and restore all members"
                                    + " with --bump-revision %d",
                            revision + bump,
                            highest,
                            Math.ceilDiv(highest - revision, bump) * bump + bump));
        }
    }

    /** Returns the revision. */
    long build(BackupSource source, Path database) throws IOException, ToolFailure {
        try (DatabaseBuilder builder = new DatabaseBuilder(context.disk(), database)) {
            Moment reached = source.replay(builder);
            builder.finish(reached);
            return reached.revision();
        }
    }

    /** Turns a database file into a snapshot file. */
    void seal(Path database) throws IOException {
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

    private void writeSnapshot(BackupSource source, Path output) throws IOException, ToolFailure {
        if (Files.exists(output)) {
            throw ToolFailure.error("--output: " + output + " exists");
        }
        Path folder = output.resolveSibling("");
        if (!Files.isDirectory(folder)) {
            throw ToolFailure.error("--output: there is no directory " + folder);
        }
        Path scratch = Files.createTempDirectory(folder, output.getFileName() + ".part");
        Path database = scratch.resolve("db");
        // For a signal, which skips the block below. The JVM deletes in reverse order.
        scratch.toFile().deleteOnExit();
        database.toFile().deleteOnExit();
        try {
            build(source, database);
            seal(database);
            Files.move(database, output);
            context.disk().syncDirectory(folder);
        } finally {
            Files.deleteIfExists(database);
            Files.delete(scratch);
        }
    }
}
