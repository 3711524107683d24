package dev.plinth.tools.diagnostics;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.mvcc.usage.FileUsage;
import dev.plinth.mvcc.usage.Usage;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.diagnostics.InsightRequest;
import dev.plinth.server.diagnostics.SpaceReport;
import dev.plinth.server.diagnostics.SpaceReport.Share;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.text.WorkProgress;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs {@code plinth ctl du}, which shows how much space the keys of each prefix take. A Plinth
 * member measures itself. If the server cannot do that, as with etcd, the command reads all keys.
 * With {@code --file}, it reads a database file.
 */
public final class Du {
    private static final long LOCK_WAIT_NANOS = 1_000_000_000L;

    private final ParsedFlags flags;
    private final Console console;
    private final ResultFormat layout;
    private final InsightRequest request;

    /** Tells the user that the output leaves out the keyspaces, if the cluster has any. */
    private final MainStoreNote mainStoreNote = new MainStoreNote();

    /** Checks the flags. */
    public Du(ParsedFlags flags, Console console) throws ToolFailure, CommandFailure {
        this.flags = flags;
        this.console = console;
        this.layout = ResultFormat.of(flags);
        this.request = MemberRequests.insightRequest(flags, /* intervalMillis= */ 0);
        if (flags.isGiven("file") && flags.isGiven("keyspace")) {
            throw new CommandFailure("give either --file or --keyspace");
        }
    }

    /**
     * Measures the cluster or the file, and prints the report.
     *
     * @param directory the directory against which a relative {@code --file} is resolved
     */
    public void run(ClientSettings settings, Path directory) throws ToolFailure {
        SpaceReport report =
                flags.isGiven("file")
                        ? measureFile(directory.resolve(flags.text("file")))
                        : measureCluster(settings);
        if (layout == ResultFormat.JSON) {
            console.println(ResultFormat.json(report));
        } else {
            print(report);
        }
        if (flags.isGiven("file")) {
            // If --file is a data directory with keyspaces, print that they were left out.
            MainStoreNote.printForDataDirectory(
                    directory.resolve(flags.text("file")), console, "--file");
        } else if (!flags.isGiven("keyspace")) {
            mainStoreNote.printIfNeeded(console, MainStoreNote.ADVICE_KEYSPACE_FLAG);
        }
    }

    private SpaceReport measureCluster(ClientSettings settings) throws ToolFailure {
        try (EtcdClient client = EtcdClient.connect(settings)) {
            // By default, the measurement has no time limit, so check first that the server
            // responds. Its status also tells whether there are keyspaces.
            var _ = mainStoreNote.recordKeyspaceCount(MemberRequests.status(client, flags));
            SpaceReport report =
                    MemberRequests.callStore(
                            client,
                            flags,
                            InsightCalls.DU,
                            request,
                            flags.isSet("command-timeout")
                                    ? MemberRequests.deadline(flags, /* moreMillis= */ 0)
                                    : null,
                            SpaceReport.class);
            if (report != null) {
                return report;
            }
            console.error(
                    "This server does not measure itself, so du reads all values. For the history, save a snapshot and use --file.");
            try (WorkProgress progress = WorkProgress.ofItems(console, "keys")) {
                return SpaceReport.of(
                        new RangeScan(client, flags, progress).measure(request),
                        /* hasHistory= */ false);
            }
        } catch (CallFailure e) {
            throw ToolFailure.error(e.text());
        }
    }

    private SpaceReport measureFile(Path fileOrDataDirectory) throws ToolFailure {
        Path file =
                Files.isDirectory(fileOrDataDirectory)
                        ? fileOrDataDirectory.resolve("member").resolve("snap").resolve("db")
                        : fileOrDataDirectory;
        if (!Files.isRegularFile(file)) {
            throw ToolFailure.error(file + ": no such file");
        }
        Options options =
                Options.etcd()
                        .withReadOnly(true)
                        .withLockWait(LockWait.upTo(LOCK_WAIT_NANOS, new SystemClock()));
        try (Database database = Database.open(new LinuxDisk(), file, options);
                ReadTransaction read = database.beginRead();
                WorkProgress progress = WorkProgress.ofBytes(console, "reading")) {
            long size = read.sizeBytes();
            Usage usage =
                    FileUsage.of(
                            read,
                            request.validateAndGetLevels(),
                            request.limit(),
                            done -> progress.update(done, size));
            return SpaceReport.of(usage, /* hasHistory= */ true);
        } catch (DatabaseException | StoreCorruptedException e) {
            String reason = String.valueOf(e.getMessage());
            throw ToolFailure.error(
                    reason.contains(file.toString()) ? reason : file + ": " + reason);
        }
    }

    private void print(SpaceReport report) {
        List<List<String>> rows = new ArrayList<>();
        for (Share share : report.prefixes()) {
            rows.add(row(share, ResultFormat.keepEscaped(share.prefix()), report));
        }
        if (report.rest().bytes() > 0) {
            rows.add(row(report.rest(), "(others)", report));
        }
        rows.add(row(report.total(), "(total at revision " + report.revision() + ")", report));
        console.print(layout.draw(List.of("SHARE", "KEYS", "LIVE", "HISTORY", "PREFIX"), rows));
    }

    private static List<String> row(Share share, String name, SpaceReport report) {
        return List.of(
                Amounts.percent((double) share.bytes() / Math.max(1, report.total().bytes())),
                Amounts.count((double) share.keys()),
                Amounts.bytes((double) share.liveBytes()),
                report.history() ? Amounts.bytes((double) share.historyBytes()) : "?",
                name);
    }
}
