package dev.plinth.server.sim.backup;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.KeyCollector;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.StoreModel;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.HistoryId;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Restores what a member reports, with that member's key and the code of the tools. At the end of a
 * run, it compares the keys and leases of each restore with the log.
 */
public final class BackupCheck {
    private static final RangeRequest EVERYTHING =
            RangeRequest.newBuilder()
                    .setKey(ByteString.copyFrom(new byte[1]))
                    .setRangeEnd(ByteString.copyFrom(new byte[1]))
                    .build();

    /** Collects one restore. */
    private static final class State implements BackupReplay.Receiver, BackupReplay.Observer {
        private final KeyCollector keys = new KeyCollector(new byte[0], true);
        private final Set<Long> leases = new TreeSet<>();

        @Override
        public void row(SchemaBucket bucket, MemorySegment key, @Nullable MemorySegment value) {
            keys.row(bucket, key, value);
            if (bucket == SchemaBucket.LEASE) {
                long id = ByteBuffer.wrap(key.toArray(ValueLayout.JAVA_BYTE)).getLong();
                var _ = value == null ? leases.remove(id) : leases.add(id);
            }
        }

        @Override
        public void reset() {
            keys.reset();
            leases.clear();
        }

        @Override
        public void endOfObject(boolean isComplete) {}

        @Override
        public void progress(long done, long total) {}

        @Override
        public void warn(String problem) {}
    }

    private record Restored(Moment moment, List<KeyValue> pairs, Set<Long> leases) {}

    /** By the index of their last entry. */
    private final TreeMap<Long, List<Restored>> restored = new TreeMap<>();

    /** The ID of a keyspace's group; empty for the main store. */
    private final String cluster;

    private BackupCheck(String cluster) {
        this.cluster = cluster;
    }

    static BackupCheck ofMainStore() {
        return new BackupCheck("");
    }

    /** For one group, whose folder also has the histories of other groups with the same name. */
    public static BackupCheck ofKeyspace(String cluster) {
        return new BackupCheck(cluster);
    }

    /** Throws unless the reported revision can be restored. */
    public void require(int member, BackupStatus status, Archive archive) {
        String claim =
                "member %d reports revision %d%s"
                        .formatted(
                                member,
                                status.revision(),
                                cluster.isEmpty() ? "" : " of keyspace " + cluster);
        List<String> errors = new ArrayList<>();
        try {
            HistoryChoice choice = new HistoryChoice(archive);
            if (!cluster.isEmpty()) {
                choice.restrictToKeyspace(cluster);
                choice.restrictToClusterId(cluster);
            }
            requireNoClone(claim, choice);
            RestoreGoal goal = new RestoreGoal(status.revision(), RestoreGoal.ANY);
            for (HistoryChoice.Candidate extent : choice.named("")) {
                try {
                    restore(archive, choice.choose(extent.name(), goal, _ -> {}), goal);
                    requireNoOlderNewest(claim, status.revision(), choice);
                    return;
                } catch (IOException e) {
                    errors.add(e.getMessage());
                }
            }
        } catch (IOException e) {
            errors.add(e.getMessage());
        }
        throw new Violation("backup", claim + ", which cannot be restored: " + errors);
    }

    /** No fault of a machine or of the target may make a cluster take itself for a clone. */
    private static void requireNoClone(String claim, HistoryChoice choice) throws IOException {
        for (HistoryChoice.Candidate each : choice.named("")) {
            HistoryId owner = each.history().owner();
            if (owner != null && owner.beginning() == HistoryId.Beginning.CLONED) {
                throw new Violation("backup", claim + ", but " + each + " counts as a clone's");
            }
        }
    }

    /** Without a choice of history, a restore may refuse, but it must not give something older. */
    private static void requireNoOlderNewest(String claim, long revision, HistoryChoice choice) {
        List<String> warnings = new ArrayList<>();
        HistoryChoice.Candidate newest;
        try {
            newest = choice.choose("", RestoreGoal.NEWEST, warnings::add);
        } catch (IOException _) {
            return;
        }
        if (newest.last().revision() < revision
                && warnings.stream().noneMatch(warning -> warning.contains("clocks"))) {
            throw new Violation("backup", claim + ", but a restore silently takes " + newest);
        }
    }

    private void restore(Archive archive, HistoryChoice.Candidate extent, RestoreGoal goal)
            throws IOException {
        State state = new State();
        Moment reached = new BackupReplay(archive, extent.history(), goal, state, state).run();
        if (reached.revision() != goal.revision()) {
            throw new Violation("backup", "a restore of " + goal + " gives " + reached);
        }
        restored.computeIfAbsent(reached.index(), _ -> new ArrayList<>())
                .add(new Restored(reached, state.keys.pairs(), state.leases));
    }

    /** The number of restores so far. */
    int restores() {
        return restored.values().stream().mapToInt(List::size).sum();
    }

    /**
     * Compares all restores so far with the log.
     *
     * @param model has applied nothing yet
     */
    public void compareWith(CommittedLog committed, StoreModel model) {
        for (CommittedLog.Committed entry : committed.all()) {
            if (entry.request() != null) {
                var _ = model.apply(entry.request());
            }
            for (Restored one : restored.getOrDefault(entry.index(), List.of())) {
                if (one.moment().revision() != model.revision()
                        || !one.pairs()
                                .equals(model.range(EVERYTHING, model.revision()).getKvsList())
                        || !one.leases().equals(model.leases().keySet())) {
                    throw new Violation(
                            "backup",
                            "a restore of entry " + entry.index() + " differs from the log");
                }
            }
        }
    }
}
