package dev.plinth.tools.backup;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.backup.restore.Goal;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistoryChoice.Extent;
import dev.plinth.server.backup.restore.Replay;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.tools.text.Console;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The keyspaces in a continuous backup. The main store's catalog says which group of each name was
 * the keyspace, so the choice does not change when the restored cluster adds to the backup.
 *
 * @param target that of the main store
 * @param archives opens a folder of the target with the backup's keys
 * @param goal the newest state, or a time
 * @param end where the main store's backup ends; null if the operator has chosen an earlier state
 */
public record BackupKeyspaces(
        Disk disk,
        Clock clock,
        Console console,
        Target target,
        Function<Target, Archive> archives,
        Goal goal,
        @Nullable Moment end,
        String fromFlags)
        implements KeyspaceSource {
    private static final String FOLDER = "keyspaces";

    /** The same on each member that has restored the same entry. */
    public static String describe(Moment reached) {
        return reached + ", entry " + reached.index();
    }

    @Override
    public Part find(Keyspace keyspace) throws IOException, LackingException {
        WatchedTarget folder = new WatchedTarget(target.within(FOLDER + "/" + keyspace.name()));
        Archive archive = archives.apply(folder);
        Observer observer = new Observer("keyspace " + keyspace.name());
        String id = MemberIds.text(keyspace.clusterId());
        try {
            HistoryChoice choice = new HistoryChoice(archive);
            choice.keepKeyspace(id);
            long highest = choice.highestRevision();
            Extent newest = choice.named("").getLast();
            choice.keepGroup(id);
            choice.allowIdleEnd();
            Extent chosen = choice.choose("", goal, observer::warn);
            if (!newest.cluster().equals(id) && beginsAfterEnd(newest)) {
                observer.warn(
                        "it was restored after the main store's backup ends, and this takes the content"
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

    private boolean beginsAfterEnd(Extent extent) throws IOException {
        return end != null && HistoryChoice.start(extent).millis() >= end.millis();
    }

    /** Only what was read without a failure of the target is the same on all members. */
    private static LackingException lacking(WatchedTarget folder, Exception cause)
            throws IOException {
        folder.requireNoFailure();
        return new LackingException(Failures.text(cause).replaceAll("[\\p{Cc}&&[^\\n]]", "?"));
    }

    @Override
    public List<String> later(Set<String> known) throws IOException {
        List<String> later = new ArrayList<>();
        if (end == null) {
            return later;
        }
        for (String name : target.within(FOLDER).folders()) {
            if (!known.contains(name) && wasCreatedLater(name)) {
                later.add(name);
            }
        }
        return later;
    }

    @Override
    public boolean hasAny() throws IOException {
        return !target.within(FOLDER).folders().isEmpty();
    }

    private boolean wasCreatedLater(String name) {
        try {
            Archive archive = archives.apply(target.within(FOLDER + "/" + name));
            return beginsAfterEnd(new HistoryChoice(archive).named("").getLast());
        } catch (IOException _) {
            // The remains of a deleted keyspace must not stop the restore.
            return false;
        }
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
                Moment reached;
                try {
                    reached = new Replay(archive, extent.history(), goal, builder, observer).run();
                } catch (IOException e) {
                    throw lacking(folder, e);
                }
                builder.finish(reached);
                return new State(describe(reached), reached.revision(), highestRevision);
            } catch (StoreCorruptedException e) {
                throw lacking(folder, e);
            }
        }
    }

    private final class Observer implements Replay.Observer {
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
