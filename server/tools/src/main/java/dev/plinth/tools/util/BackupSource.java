package dev.plinth.tools.util;

import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupUrl;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.FileTarget;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.state.apply.ClusterRow;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.HistoryId.Beginning;
import dev.plinth.tools.backup.BackupKeyspaces;
import dev.plinth.tools.backup.ProgressLines;
import dev.plinth.tools.text.TimeText;
import dev.plinth.tools.text.WorkProgress;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The continuous backup that a command's flags name, opened for reading. It chooses the history and
 * the moment that the flags ask for, replays the backup up to there, and shows the progress. A
 * history is a part of the backup without gaps, and a moment is the state of the store after one
 * log entry.
 */
final class BackupSource implements BackupReplay.Observer {
    /** The flags that say where the backup is. */
    static final List<Flag> FLAGS =
            List.of(
                    Flag.text("from", "", "the backup: file:///DIRECTORY or s3://BUCKET/PREFIX")
                            .required(),
                    Flag.text("key-file", "", "file with the key of an encrypted backup"),
                    Flag.text("history", "", "use only this history, as named by backup list"));

    /** The flags that choose a moment. */
    static final List<Flag> GOAL_FLAGS =
            List.of(
                    Flag.number("to-revision", 0, "the last state with this revision"),
                    Flag.text(
                            "to-time",
                            "",
                            "the state at this time, such as 2026-12-24T18:00:00Z, the output of date, or \"5m ago\""));

    /** What a command does with the backup. */
    interface Work {
        void run(BackupSource source) throws IOException, ToolFailure;
    }

    private final Console console;
    private final Clock clock;
    private final ParsedFlags flags;

    /** The directory or S3 bucket that stores the backup. */
    private final Target target;

    /**
     * Opens a folder of the backup's target, such as that of a keyspace, with the keys from {@code
     * --key-file}.
     */
    private final Function<Target, Archive> archiveOpener;

    private final Archive archive;
    private final WorkProgress progress;
    private final ProgressLines progressLines;
    private @Nullable HistoryChoice histories;
    private @Nullable RestoreGoal goal;

    /** The history that the operator has chosen; empty if there is none. */
    private String historyName;

    private HistoryChoice.@Nullable Candidate replayed;

    /**
     * Whether {@code --to-time} may be after the end of the backup. That is allowed for a keyspace,
     * because the backup of an idle keyspace ends with its last change.
     */
    private boolean allowsTimeAfterEnd;

    private BackupSource(
            UtilContext context,
            ParsedFlags flags,
            Target target,
            Function<Target, Archive> archiveOpener,
            WorkProgress progress) {
        this.console = context.console();
        this.clock = context.clock();
        this.flags = flags;
        this.historyName = flags.text("history");
        this.target = target;
        this.archiveOpener = archiveOpener;
        this.archive = archiveOpener.apply(target);
        this.progress = progress;
        this.progressLines = new ProgressLines(console, clock, "the backup");
    }

    /** Opens the backup for the duration of some work. */
    static void openAndRun(
            UtilContext context, Map<String, String> environment, ParsedFlags flags, Work work)
            throws ToolFailure {
        openAndRun(context, environment, flags, flags.text("from"), work);
    }

    /**
     * Opens the backup at a URL that is derived from {@code --from}, for the duration of some work.
     */
    static void openAndRun(
            UtilContext context,
            Map<String, String> environment,
            ParsedFlags flags,
            String url,
            Work work)
            throws ToolFailure {
        // The prefix changes with each step, so that an error names the flag that has caused it.
        String errorPrefix = "--from: ";
        try {
            Libraries libraries = Libraries.load();
            try (Target target =
                            BackupUrl.open(url, environment, libraries, FileTarget.Reserve.NONE);
                    WorkProgress progress = WorkProgress.ofItems(context.console(), "objects")) {
                errorPrefix = "--key-file: ";
                String keyFile = flags.text("key-file");
                KeyFile keys =
                        keyFile.isEmpty() ? null : KeyFile.read(context.path(keyFile), libraries);
                errorPrefix = "";
                BackupSource source =
                        new BackupSource(
                                context,
                                flags,
                                target,
                                folder -> new Archive(folder, libraries, keys),
                                progress);
                source.allowsTimeAfterEnd = PreparedSnapshot.isKeyspaceUrl(url);
                work.run(source);
            }
        } catch (IOException | DatabaseException | StoreCorruptedException e) {
            throw failure(errorPrefix, e);
        }
    }

    /**
     * Converts an error to a {@link ToolFailure}. It replaces control characters in the message,
     * which may come from an S3 server.
     *
     * @param errorPrefix names the flag at fault, or is empty
     */
    private static ToolFailure failure(String errorPrefix, Exception error) {
        return ToolFailure.error(
                errorPrefix + Failures.text(error).replaceAll("[\\p{Cc}&&[^\\n]]", "?"));
    }

    Archive archive() {
        return archive;
    }

    /** The histories in the backup. The first call lists them. */
    HistoryChoice histories() throws IOException {
        if (histories == null) {
            histories = new HistoryChoice(archive);
        }
        return histories;
    }

    /**
     * Makes {@link #replay} refuse a time after the end of a keyspace's backup, because that backup
     * may have missed changes.
     */
    void refuseTimeAfterEnd() {
        allowsTimeAfterEnd = false;
    }

    /**
     * Replays the backup up to the moment that the flags choose, prints which one that is, and
     * returns it.
     */
    Moment replay(BackupReplay.Receiver receiver) throws IOException, ToolFailure {
        RestoreGoal wanted = goal();
        // A time after the end of an idle keyspace's backup is fine, unless it is in the future.
        boolean goalMayBeAfterEnd = allowsTimeAfterEnd && wanted.millis() <= clock.wallMillis();
        if (goalMayBeAfterEnd) {
            histories().allowIdleEnd();
        }
        HistoryChoice.Candidate chosen = histories().choose(historyName, wanted, this::warn);
        replayed = chosen;
        Moment reached = new BackupReplay(archive, chosen.history(), wanted, receiver, this).run();
        nameParent(chosen, reached, receiver);
        endProgress();
        if (goalMayBeAfterEnd && chosen.last().millis() < wanted.millis()) {
            warn(
                    "the keyspace's backup ends before "
                            + wanted
                            + ". Nothing is missing if it was idle from then on");
        }
        console.error("using " + reached + " of history " + chosen.name());
        return reached;
    }

    /** Replaces the value of {@code --history}, for a command that takes several. */
    void useHistory(String name) {
        historyName = name;
    }

    /** The history that {@link #replay} has read. */
    HistoryChoice.Candidate replayedHistory() {
        return Objects.requireNonNull(replayed);
    }

    /** Whether no flag chooses a history or a moment. */
    boolean wantsNewestState() throws ToolFailure {
        return goal().equals(RestoreGoal.NEWEST) && historyName.isEmpty();
    }

    /**
     * Returns the source from which to restore the keyspaces, once the main store has been restored
     * to {@code reached}. Each store has its own revisions. So with {@code --to-revision}, the
     * keyspaces are restored to the time at which the main store had that revision.
     */
    BackupKeyspaces keyspaces(Disk disk, Moment reached) throws IOException, ToolFailure {
        RestoreGoal wanted =
                goal().revision() == RestoreGoal.ANY
                        ? goal()
                        : new RestoreGoal(RestoreGoal.ANY, reached.millis());
        String keyFile = flags.text("key-file");
        return new BackupKeyspaces(
                disk,
                clock,
                console,
                target,
                archiveOpener,
                wanted,
                reached,
                BackupKeyspaces.gapEndMillis(histories(), goal(), reached),
                /* backupSourceFlags= */ redactedUrl()
                        + (keyFile.isEmpty() ? "" : " --key-file " + keyFile)
                        + " [--to-revision REVISION] [--history HISTORY]");
    }

    /**
     * Records in the restored state which history it came from, so that a cluster with that state
     * takes the history's place. The replayed row may be missing or outdated.
     */
    private static void nameParent(
            HistoryChoice.Candidate parent, Moment reached, BackupReplay.Receiver receiver)
            throws IOException {
        ClusterRow row =
                HistoryId.undrawn(
                                Beginning.RESTORED,
                                parent.history().ownerId(),
                                /* index= */ 0,
                                reached.revision())
                        .row();
        receiver.row(
                SchemaBucket.CLUSTER,
                MemorySegment.ofArray(row.name().getBytes(StandardCharsets.UTF_8)),
                MemorySegment.ofArray(row.value().getBytes(StandardCharsets.UTF_8)));
    }

    /**
     * Returns {@code --from} for messages, without the URL's parameters, which may contain secrets.
     */
    String redactedUrl() {
        return flags.text("from").replaceFirst("(?s)\\?.*", "?...");
    }

    /**
     * Returns the moment that the flags choose. It is computed only once, so that "5m ago" means
     * the same for all stores.
     */
    private RestoreGoal goal() throws ToolFailure {
        if (goal == null) {
            goal = readGoal();
        }
        return goal;
    }

    private RestoreGoal readGoal() throws ToolFailure {
        if (flags.isGiven("to-revision") && flags.isGiven("to-time")) {
            throw ToolFailure.badArguments("give either --to-revision or --to-time");
        }
        if (flags.isGiven("to-revision")) {
            long revision = flags.number("to-revision");
            if (revision < 1 || revision == RestoreGoal.ANY) {
                throw ToolFailure.badArguments("--to-revision must be a revision, from 1 on");
            }
            return new RestoreGoal(revision, RestoreGoal.ANY);
        }
        if (!flags.isGiven("to-time")) {
            return RestoreGoal.NEWEST;
        }
        String text = flags.text("to-time");
        try {
            Instant now = Instant.ofEpochMilli(clock.wallMillis());
            return new RestoreGoal(
                    RestoreGoal.ANY,
                    TimeText.parse(text, now, ZoneId.systemDefault()).toEpochMilli());
        } catch (IllegalArgumentException e) {
            throw ToolFailure.badArguments("--to-time \"" + text + "\": " + e.getMessage());
        }
    }

    /** Removes the progress bar, so that results can follow. */
    void endProgress() {
        progress.close();
    }

    @Override
    public void progress(long done, long total) {
        progress.update(done, total);
        if (!console.isErrorTerminal()) {
            progressLines.update(done, total);
        }
    }

    @Override
    public void warn(String problem) {
        console.error("Warning: " + problem);
    }
}
