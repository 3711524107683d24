package dev.plinth.tools.backup;

import dev.plinth.cli.Console;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.backup.archive.WrongKeyException;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Finds the data of each keyspace in a continuous backup, for a restore of the whole cluster.
 *
 * <p>A <em>history</em> is a series of copies and changes without a gap, and a {@link Candidate}
 * describes one. A keyspace's folder in the backup may hold histories of several raft groups,
 * because a keyspace gets a new cluster ID whenever it is restored or created again. This class
 * takes the group that the restored catalog names. So all members make the same choice, even if
 * those that were restored first have already added new histories to the backup.
 *
 * @param target the backup of the main store, which has the keyspaces' backups in subfolders
 * @param archiveFactory opens a folder of the target, with the backup's encryption keys
 * @param goal the state to restore: the newest one, or that at a time
 * @param restoredMoment the restored state of the main store
 * @param gapEndMillis the end of the period after that state for which the main store's backup has
 *     no data; see {@link #gapEndMillis(HistoryChoice, RestoreGoal, Moment)}
 * @param backupSourceFlags the value of {@code --from} and the further flags that read this backup,
 *     for advice in messages
 * @param mainHistoryId the history ID of the restored main store; empty if it has none
 * @param historiesByKeyspace the histories that the operator has chosen, by the keyspace's name
 */
public record BackupKeyspaces(
        Disk disk,
        Clock clock,
        Console console,
        Target target,
        Function<Target, Archive> archiveFactory,
        RestoreGoal goal,
        Moment restoredMoment,
        long gapEndMillis,
        String backupSourceFlags,
        String mainHistoryId,
        Map<String, String> historiesByKeyspace)
        implements KeyspaceSource {
    private static final String FOLDER = "keyspaces";

    /** Creates a source for which the operator has chosen no history of a keyspace. */
    public BackupKeyspaces(
            Disk disk,
            Clock clock,
            Console console,
            Target target,
            Function<Target, Archive> archiveFactory,
            RestoreGoal goal,
            Moment restoredMoment,
            long gapEndMillis,
            String backupSourceFlags) {
        this(
                disk,
                clock,
                console,
                target,
                archiveFactory,
                goal,
                restoredMoment,
                gapEndMillis,
                backupSourceFlags,
                /* mainHistoryId= */ "",
                Map.of());
    }

    /**
     * Returns a copy that takes the histories which were written beside a history of the main
     * store, or those that the operator has chosen.
     */
    public BackupKeyspaces withHistories(String mainId, Map<String, String> chosen) {
        return new BackupKeyspaces(
                disk,
                clock,
                console,
                target,
                archiveFactory,
                goal,
                restoredMoment,
                gapEndMillis,
                backupSourceFlags,
                mainId,
                chosen);
    }

    /**
     * Describes a restored state. The text is the same on all members that have restored the same
     * log entry.
     */
    public static String describe(Moment moment) {
        return moment + ", entry " + moment.index();
    }

    /**
     * Returns the end of the gap: the period after the restored state for which the main store's
     * backup has no data. A keyspace that was created in the gap counts as lost. A keyspace that
     * was created after the gap counts as excluded, because the operator could have chosen a later
     * state.
     *
     * @return a wall-clock time; {@code Long.MAX_VALUE} if no later history exists, and {@code
     *     Long.MIN_VALUE}, meaning no gap, if the operator has chosen a time or a revision
     */
    public static long gapEndMillis(HistoryChoice main, RestoreGoal goal, Moment restoredMoment)
            throws IOException {
        if (!goal.equals(RestoreGoal.NEWEST)) {
            return Long.MIN_VALUE;
        }
        long end = Long.MAX_VALUE;
        // An empty name selects all histories. One without a first moment cannot be restored.
        for (Candidate each : main.named(/* name= */ "")) {
            long start = HistoryChoice.start(each).millis();
            if (each.first() != null && start > restoredMoment.millis()) {
                // End the gap a little earlier, because the keyspaces of a restored cluster may
                // begin their histories before its main store does.
                end = Math.min(end, start - Moment.SKEW_MILLIS);
            }
        }
        return end;
    }

    @Override
    public KeyspaceData find(Keyspace keyspace) throws IOException, MissingDataException {
        FailureTrackingTarget folder =
                new FailureTrackingTarget(target.within(FOLDER + "/" + keyspace.name()));
        Archive archive = archiveFactory.apply(folder);
        Observer observer = new Observer("keyspace " + keyspace.name());
        String id = MemberIds.text(keyspace.clusterId());
        boolean needsChoice = false;
        try {
            HistoryChoice choice = new HistoryChoice(archive);
            Candidate newest = choice.named(/* name= */ "").getLast();
            // The highest revision comes from all histories of this keyspace, including those from
            // before and after its restores. The data comes only from the group with this ID.
            choice.restrictToKeyspace(id);
            long highest = choice.highestRevision();
            String wanted = historiesByKeyspace.getOrDefault(keyspace.name(), "");
            if (wanted.isEmpty()) {
                choice.restrictToClusterId(id);
                choice.preferMainStore(mainHistoryId);
            }
            // The history of an idle keyspace ends with its last change, which may be before the
            // goal.
            choice.allowIdleEnd();
            needsChoice =
                    !wanted.isEmpty()
                            || choice.currentHistories(choice.named(/* name= */ "")).size() > 1;
            Candidate chosen = choice.choose(wanted, goal, observer::warn);
            if (wanted.isEmpty()
                    && !newest.cluster().equals(id)
                    && beginsAfterRestoredMoment(newest)
                    && beginsBeforeGapEnd(newest)) {
                observer.warn(
                        "it was restored or created again after the main store's backup ends, and this takes the content"
                                + " from before that. Once the cluster runs, plinth ctl keyspace restore"
                                + " with --history "
                                + newest.name()
                                + " takes the later one");
            }
            return new ChosenHistory(folder, archive, chosen, highest, observer);
        } catch (IOException e) {
            throw missingData(folder, e, needsChoice);
        }
    }

    /**
     * Whether a keyspace's history begins after the restored state of the main store. This allows
     * some skew, because the two stores may have had leaders with different clocks.
     */
    private boolean beginsAfterRestoredMoment(Candidate candidate) throws IOException {
        return HistoryChoice.start(candidate).millis()
                >= restoredMoment.millis() - Moment.SKEW_MILLIS;
    }

    private boolean beginsBeforeGapEnd(Candidate candidate) throws IOException {
        return HistoryChoice.start(candidate).millis() < gapEndMillis;
    }

    /**
     * Returns the exception which says that the backup lacks a keyspace. If the target itself has
     * failed, this throws that failure instead: other members may be able to read the keyspace, and
     * all members must restore the same keyspaces.
     */
    private static MissingDataException missingData(
            FailureTrackingTarget folder, Exception cause, boolean needsOtherFlags)
            throws IOException {
        folder.requireNoFailure();
        // Replace control characters other than line breaks, because the text is printed.
        return new MissingDataException(
                Failures.text(cause).replaceAll("[\\p{Cc}&&[^\\n]]", "?"), needsOtherFlags);
    }

    @Override
    public NewerKeyspaces newerKeyspaces(Catalog restored) throws IOException {
        List<String> lost = new ArrayList<>();
        List<String> excluded = new ArrayList<>();
        for (String name : names()) {
            if (restored.byName(name) != null) {
                continue;
            }
            FailureTrackingTarget folder =
                    new FailureTrackingTarget(target.within(FOLDER + "/" + name));
            try {
                Candidate newest =
                        new HistoryChoice(archiveFactory.apply(folder))
                                .named(/* name= */ "")
                                .getLast();
                if (isNewerThanRestored(newest, restored)) {
                    (beginsBeforeGapEnd(newest) ? lost : excluded).add(name);
                }
            } catch (IOException _) {
                // The remains of a deleted keyspace must not stop the restore.
                warnOfFailure(name, folder);
            }
        }
        return new NewerKeyspaces(lost, excluded);
    }

    /**
     * Whether a keyspace that is not live in the restored catalog was created or undeleted after
     * the restored state. Otherwise, it was deleted before that state.
     */
    private boolean isNewerThanRestored(Candidate newest, Catalog restored) throws IOException {
        boolean isListedAsDeleted =
                !newest.cluster().isEmpty()
                        && restored.byClusterId(MemberIds.parse(newest.cluster())) != null;
        return newest.last().millis() > restoredMoment.millis() + Moment.SKEW_MILLIS
                || (!isListedAsDeleted && beginsAfterRestoredMoment(newest));
    }

    private void warnOfFailure(String name, FailureTrackingTarget folder) {
        try {
            folder.requireNoFailure();
        } catch (IOException e) {
            console.error(
                    SafeText.of(
                            "Warning: cannot tell whether keyspace %s was deleted before the restored state, or created after it: %s"
                                    .formatted(name, Failures.text(e))));
        }
    }

    @Override
    public List<String> names() throws IOException {
        return target.within(FOLDER).folders();
    }

    /** The history that was chosen for one keyspace. */
    private final class ChosenHistory implements KeyspaceData {
        private final FailureTrackingTarget folder;
        private final Archive archive;
        private final Candidate candidate;
        private final long highestRevision;
        private final Observer observer;

        ChosenHistory(
                FailureTrackingTarget folder,
                Archive archive,
                Candidate candidate,
                long highestRevision,
                Observer observer) {
            this.folder = folder;
            this.archive = archive;
            this.candidate = candidate;
            this.highestRevision = highestRevision;
            this.observer = observer;
        }

        @Override
        public String contentId() {
            return candidate.name()
                    + " "
                    + describe(candidate.last())
                    + " "
                    + goal
                    + " "
                    + highestRevision;
        }

        @Override
        public State writeTo(Path database) throws IOException, MissingDataException {
            try (DatabaseBuilder builder =
                    new DatabaseBuilder(disk, database, StoppedReplicas.DATABASE_OPTIONS)) {
                Moment state;
                try {
                    state =
                            new BackupReplay(archive, candidate.history(), goal, builder, observer)
                                    .run();
                } catch (IOException e) {
                    throw missingData(folder, e, e instanceof WrongKeyException || lacksKey());
                }
                builder.finish(state);
                return new State(describe(state), state.revision(), highestRevision);
            } catch (StoreCorruptedException e) {
                throw missingData(folder, e, /* needsOtherFlags= */ false);
            }
        }

        /** Whether the history's last segment needs a key that the operator has not given. */
        private boolean lacksKey() {
            SegmentLabel label = candidate.history().lastSegment().label();
            return label != null && !label.key().isEmpty() && !archive.hasKey(label.key());
        }
    }

    /** Prints the progress and the warnings of one keyspace's replay. */
    private final class Observer implements BackupReplay.Observer {
        private final String title;
        private final ProgressLines lines;

        Observer(String title) {
            this.title = title;
            this.lines = new ProgressLines(console, clock, title);
        }

        @Override
        public void progress(long done, long total) {
            lines.update(done, total);
        }

        @Override
        public void warn(String problem) {
            console.error("Warning: " + title + ": " + problem);
        }
    }
}
