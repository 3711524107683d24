package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.KeyCollector;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.config.BackupConfig;
import dev.plinth.server.sim.Violation;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Notes what the backups report as stored, and checks that it can be restored. */
final class BackupLedger implements BackupReplay.Observer {
    /** A state is reported a little after it was current. */
    private static final long MARGIN_NANOS = 2 * World.MINUTE;

    private static final long POLL_NANOS = 400 * MILLI;

    private static final class Report {
        final Machine machine;
        final String store;
        final BackupConfig config;
        final String history;
        final StoreContent content;
        long keptUntilNanos;
        boolean isLastState;

        Report(Machine machine, String store, String history, StoreContent content) {
            this.machine = machine;
            this.store = store;
            this.history = history;
            this.content = content;
            config = machine.process().backups().config();
            keptUntilNanos = machine.world.time.now() + config.retentionNanos() - MARGIN_NANOS;
        }
    }

    private final World world;
    private final List<Report> reports = new ArrayList<>();

    /** The file with the old and the new key; null unless the key has changed. */
    private @Nullable Path rotatedKeys;

    BackupLedger(World world) {
        this.world = world;
    }

    /** Waits until all stores of a cluster report their newest state. Returns whether they do. */
    boolean awaitBackup(Cluster cluster) {
        world.tell("operator: backup now");
        boolean isCurrent = true;
        for (String store : cluster.stores()) {
            isCurrent &= awaitReport(cluster, store);
        }
        return isCurrent;
    }

    private boolean awaitReport(Cluster cluster, String store) {
        for (long waited = 0; waited < Cluster.PATIENCE_NANOS; waited += POLL_NANOS) {
            if (cluster.machines.stream().anyMatch(machine -> note(machine, store))) {
                return true;
            }
            world.pass(POLL_NANOS);
        }
        return false;
    }

    /** Notes a member's report, if it covers the newest state. */
    private boolean note(Machine machine, String store) {
        BackupStatus status = machine.isReady() ? machine.process().backups().status(store) : null;
        OpenedMember opened = status == null ? null : machine.process().store(store);
        if (opened == null || status.revision() != opened.store().currentRevision()) {
            return false;
        }
        reports.add(new Report(machine, store, status.history(), StoreContent.of(opened)));
        world.count("report");
        return true;
    }

    private List<Report> reportsOf(Cluster cluster, String store) {
        return reports.stream()
                .filter(each -> each.machine.site.equals(cluster.site) && each.store.equals(store))
                .toList();
    }

    /** The histories that the status of a cluster's backups has shown, by store, the last first. */
    Map<String, List<String>> seenHistories(Cluster cluster) {
        Map<String, List<String>> histories = new HashMap<>();
        for (String store : cluster.stores()) {
            histories.put(
                    store,
                    reportsOf(cluster, store).reversed().stream()
                            .map(each -> each.history)
                            .toList());
        }
        return histories;
    }

    /** Whether the main store has had a revision in its last history, and in an earlier one. */
    boolean hasHadTwice(Cluster cluster, long revision) {
        List<Report> all = reportsOf(cluster, Catalog.MAIN);
        String last = all.getLast().history;
        return all.stream()
                        .anyMatch(each ->
                                each.history.equals(last) && each.content.revision() <= revision)
                && all.stream()
                        .anyMatch(each ->
                                !each.history.equals(last) && each.content.revision() >= revision);
    }

    /** The cluster has ended. Nobody else may delete its backup, however much time passes. */
    void keepLastState(Cluster cluster) {
        for (String store : cluster.stores()) {
            reportsOf(cluster, store).getLast().isLastState = true;
        }
    }

    /** The cluster that had ended runs again. */
    void resumeRetention() {
        reports.forEach(report -> report.isLastState = false);
    }

    /** An earlier revision may need the new key too, if a copy with that key begins there. */
    void rotateKeys(Path file) {
        rotatedKeys = file;
    }

    /** A member has good reason to believe that so much more time has passed. */
    void ageBy(long nanos) {
        reports.forEach(each -> each.keptUntilNanos -= nanos);
    }

    /** Restores each reported state whose retention has not ended. */
    void check() {
        reports.removeIf(report -> !report.isLastState && report.keptUntilNanos < world.time.now());
        Map<List<Object>, HistoryChoice> listings = new HashMap<>();
        for (Report report : reports) {
            try {
                restore(report, listings);
            } catch (IOException e) {
                throw new Violation(
                        "backup",
                        "%s has reported revision %d of %s in history %s, but: %s"
                                .formatted(
                                        report.machine,
                                        report.content.revision(),
                                        report.store,
                                        report.history,
                                        e.getMessage()));
            }
        }
    }

    private void restore(Report report, Map<List<Object>, HistoryChoice> listings)
            throws IOException {
        Path keyFile = report.config.keyFile();
        Archive archive =
                world.tools.archive(
                        world.tools.target(report.config.url()),
                        keyFile == null || rotatedKeys == null ? keyFile : rotatedKeys);
        if (!report.store.equals(Catalog.MAIN)) {
            archive = archive.ofKeyspace(report.store);
        }
        List<Object> folder = List.of(report.config, report.store);
        if (!listings.containsKey(folder)) {
            listings.put(folder, new HistoryChoice(archive));
        }
        HistoryChoice choice = listings.get(folder);
        RestoreGoal goal = new RestoreGoal(report.content.revision(), RestoreGoal.ANY);
        List<String> errors = new ArrayList<>();
        for (HistoryChoice.Candidate candidate : choice.named("").reversed()) {
            if (candidate.last().revision() < goal.revision()) {
                continue;
            }
            try {
                KeyCollector keys = new KeyCollector(new byte[0], /* isPrefix= */ true);
                BackupHistory history = choice.choose(candidate.name(), goal, _ -> {}).history();
                var _ = new BackupReplay(archive, history, goal, keys, this).run();
                Map<String, Long> found = new HashMap<>();
                keys.pairs()
                        .forEach(pair ->
                                found.put(pair.getKey().toStringUtf8(), pair.getModRevision()));
                if (found.equals(report.content.keys())) {
                    return;
                }
                errors.add(candidate.name() + " has other keys");
            } catch (IOException e) {
                errors.add(e.getMessage());
            }
        }
        throw new IOException("no history has it " + errors);
    }

    @Override
    public void progress(long done, long total) {}

    @Override
    public void warn(String problem) {}
}
