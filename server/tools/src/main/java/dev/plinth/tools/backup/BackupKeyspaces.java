package dev.plinth.tools.backup;

import dev.plinth.cli.Console;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistoryChoice.Extent;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * The keyspaces in a continuous backup. The main store's catalog says which group of each name was
 * the keyspace, so the choice does not change when the restored cluster adds to the backup.
 *
 * @param target that of the main store
 * @param archives opens a folder of the target with the backup's keys
 * @param goal the newest state, or a time
 * @param reached the restored state of the main store
 * @param gapEndMillis see {@link #gapEndMillis(HistoryChoice, Goal, Moment)}
 */
public record BackupKeyspaces(
        Disk disk,
        Clock clock,
        Console console,
        Target target,
        Function<Target, Archive> archives,
        RestoreGoal goal,
        Moment reached,
        long gapEndMillis,
        String fromFlags)
        implements KeyspaceSource {
    private static final String FOLDER = "keyspaces";

    /** The same on each member that has restored the same entry. */
    public static String describe(Moment reached) {
        return reached + ", entry " + reached.index();
    }

    /**
     * Until when the main store's backup lacks what followed the restored state. Whatever happened
     * after that belongs to a state that the operator could have chosen.
     */
    public static long gapEndMillis(HistoryChoice main, RestoreGoal goal, Moment reached)
            throws IOException {
        if (!goal.equals(RestoreGoal.NEWEST)) {
            return Long.MIN_VALUE;
        }
        long end = Long.MAX_VALUE;
        for (Extent each : main.named("")) {
            long start = HistoryChoice.start(each).millis();
            if (each.first() != null && start > reached.millis()) {
                // The keyspaces of a restored cluster may begin their histories first.
                end = Math.min(end, start - Moment.SKEW_MILLIS);
            }
        }
        return end;
    }

    @Override
    public Part find(Keyspace keyspace) throws IOException, LackingException {
        WatchedTarget folder = new WatchedTarget(target.within(FOLDER + "/" + keyspace.name()));
        Archive archive = archives.apply(folder);
        Observer observer = new Observer("keyspace " + keyspace.name());
        String id = MemberIds.text(keyspace.clusterId());
        try {
            HistoryChoice choice = new HistoryChoice(archive);
            Extent newest = choice.named("").getLast();
            choice.keepKeyspace(id);
            long highest = choice.highestRevision();
            choice.keepGroup(id);
            choice.allowIdleEnd();
            Extent chosen = choice.choose("", goal, observer::warn);
            if (!newest.cluster().equals(id) && beginsAfterState(newest) && isInGap(newest)) {
                observer.warn(
                        "it was restored or created again after the main store's backup ends, and this takes the content"
                                + " from before that. Once the cluster runs, plinth ctl keyspace restore"
                                + " with --history "
                                + newest.name()
                                + " takes the later one");
            }
            return new Chosen(folder, archive, chosen, highest, observer);
        } catch (IOException e) {
            throw lacking(folder, e);
        }
    }

    /** The stores may have had different leaders, whose clocks differ a little. */
    private boolean beginsAfterState(Extent extent) throws IOException {
        return HistoryChoice.start(extent).millis() >= reached.millis() - Moment.SKEW_MILLIS;
    }

    private boolean isInGap(Extent extent) throws IOException {
        return HistoryChoice.start(extent).millis() < gapEndMillis;
    }

    /** Only what was read without a failure of the target is the same on all members. */
    private static LackingException lacking(WatchedTarget folder, Exception cause)
            throws IOException {
        folder.requireNoFailure();
        return new LackingException(Failures.text(cause).replaceAll("[\\p{Cc}&&[^\\n]]", "?"));
    }

    @Override
    public Later later(Catalog restored) throws IOException {
        List<String> lost = new ArrayList<>();
        List<String> excluded = new ArrayList<>();
        for (String name : names()) {
            if (restored.byName(name) != null) {
                continue;
            }
            WatchedTarget folder = new WatchedTarget(target.within(FOLDER + "/" + name));
            try {
                Extent newest = new HistoryChoice(archives.apply(folder)).named("").getLast();
                if (isLater(newest, restored)) {
                    (isInGap(newest) ? lost : excluded).add(name);
                }
            } catch (IOException _) {
                // The remains of a deleted keyspace must not stop the restore.
                warnOfFailure(name, folder);
            }
        }
        return new Later(lost, excluded);
    }

    /** Tells a keyspace that was created or undeleted later from one that was deleted earlier. */
    private boolean isLater(Extent newest, Catalog restored) throws IOException {
        boolean isListedAsDeleted =
                !newest.cluster().isEmpty()
                        && restored.byClusterId(MemberIds.parse(newest.cluster())) != null;
        return newest.last().millis() > reached.millis() + Moment.SKEW_MILLIS
                || (!isListedAsDeleted && beginsAfterState(newest));
    }

    private void warnOfFailure(String name, WatchedTarget folder) {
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

    private final class Chosen implements Part {
        private final WatchedTarget folder;
        private final Archive archive;
        private final Extent extent;
        private final long highestRevision;
        private final Observer observer;

        Chosen(
                WatchedTarget folder,
                Archive archive,
                Extent extent,
                long highestRevision,
                Observer observer) {
            this.folder = folder;
            this.archive = archive;
            this.extent = extent;
            this.highestRevision = highestRevision;
            this.observer = observer;
        }

        @Override
        public String key() {
            return extent.name()
                    + " "
                    + describe(extent.last())
                    + " "
                    + goal
                    + " "
                    + highestRevision;
        }

        @Override
        public State writeTo(Path database) throws IOException, LackingException {
            try (DatabaseBuilder builder =
                    new DatabaseBuilder(disk, database, StoppedReplicas.DATABASE)) {
                Moment state;
                try {
                    state =
                            new BackupReplay(archive, extent.history(), goal, builder, observer)
                                    .run();
                } catch (IOException e) {
                    throw lacking(folder, e);
                }
                builder.finish(state);
                return new State(describe(state), state.revision(), highestRevision);
            } catch (StoreCorruptedException e) {
                throw lacking(folder, e);
            }
        }
    }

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
