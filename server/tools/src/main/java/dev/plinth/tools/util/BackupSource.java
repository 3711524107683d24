package dev.plinth.tools.util;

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
import dev.plinth.server.backup.restore.Goal;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.Replay;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.text.Console;
import dev.plinth.tools.text.TimeText;
import dev.plinth.tools.text.WorkProgress;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The backup that a command's flags name, opened for reading. It also shows the progress. */
final class BackupSource implements Replay.Observer {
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
    private final Archive archive;
    private final WorkProgress progress;
    private @Nullable HistoryChoice choice;

    private BackupSource(
            UtilContext context, ParsedFlags flags, Archive archive, WorkProgress progress) {
        this.console = context.console();
        this.clock = context.clock();
        this.flags = flags;
        this.archive = archive;
        this.progress = progress;
    }

    /** Opens the backup for the duration of some work. */
    static void use(
            UtilContext context, Map<String, String> environment, ParsedFlags flags, Work work)
            throws ToolFailure {
        use(context, environment, flags, flags.text("from"), work);
    }

    /** The same for a URL that is derived from {@code --from}. */
    static void use(
            UtilContext context,
            Map<String, String> environment,
            ParsedFlags flags,
            String url,
            Work work)
            throws ToolFailure {
        String blamed = "--from: ";
        try {
            Libraries libraries = Libraries.load();
            try (Target target =
                            BackupUrl.open(url, environment, libraries, FileTarget.Reserve.NONE);
                    WorkProgress progress = WorkProgress.counting(context.console(), "objects")) {
                blamed = "--key-file: ";
                String keyFile = flags.text("key-file");
                KeyFile keys =
                        keyFile.isEmpty() ? null : KeyFile.read(context.path(keyFile), libraries);
                blamed = "";
                Archive archive = new Archive(target, libraries, keys);
                work.run(new BackupSource(context, flags, archive, progress));
            }
        } catch (IOException | DatabaseException | StoreCorruptedException e) {
            throw failure(blamed, e);
        }
    }

    /** The message may contain the words of a server. */
    private static ToolFailure failure(String blamed, Exception error) {
        return ToolFailure.error(
                blamed + Failures.text(error).replaceAll("[\\p{Cc}&&[^\\n]]", "?"));
    }

    Archive archive() {
        return archive;
    }

    /** What the target has. */
    HistoryChoice choice() throws IOException {
        if (choice == null) {
            choice = new HistoryChoice(archive);
        }
        return choice;
    }

    /** Replays the backup up to the moment that the flags choose, and says which one that is. */
    Moment replay(Replay.Receiver receiver) throws IOException, ToolFailure {
        Goal goal = goal();
        HistoryChoice.Extent chosen = choice().choose(flags.text("history"), goal, this::warn);
        Moment reached = new Replay(archive, chosen.history(), goal, receiver, this).run();
        endProgress();
        console.error("using " + reached + " of history " + chosen.name());
        return reached;
    }

    private Goal goal() throws ToolFailure {
        if (flags.isGiven("to-revision") && flags.isGiven("to-time")) {
            throw ToolFailure.arguments("give either --to-revision or --to-time");
        }
        if (flags.isGiven("to-revision")) {
            long revision = flags.number("to-revision");
            if (revision < 1 || revision == Goal.ANY) {
                throw ToolFailure.arguments("--to-revision must be a revision, from 1 on");
            }
            return new Goal(revision, Goal.ANY);
        }
        if (!flags.isGiven("to-time")) {
            return Goal.NEWEST;
        }
        String text = flags.text("to-time");
        try {
            Instant now = Instant.ofEpochMilli(clock.wallMillis());
            return new Goal(
                    Goal.ANY, TimeText.parse(text, now, ZoneId.systemDefault()).toEpochMilli());
        } catch (IllegalArgumentException e) {
            throw ToolFailure.arguments("--to-time \"" + text + "\": " + e.getMessage());
        }
    }

    /** Removes the progress bar, so that results can follow. */
    void endProgress() {
        progress.close();
    }

    @Override
    public void progress(long done, long total) {
        progress.update(done, total);
    }

    @Override
    public void warn(String problem) {
        console.error("Warning: " + problem);
    }
}
