package dev.plinth.tools.util;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.InitialLogFiles;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.tools.backup.KeyspaceSource;
import dev.plinth.tools.backup.KeyspaceSource.MissingDataException;
import dev.plinth.tools.backup.KeyspaceSource.State;
import dev.plinth.tools.backup.RevisionBump;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Creates a member's replicas of all keyspaces during a restore of the whole cluster. The raft
 * group of each keyspace begins with all members.
 *
 * <p>The members are restored one by one, and cannot compare their results. So each keyspace's new
 * cluster ID is computed from its restored state, and the main store's ID from the IDs of all
 * keyspaces. Members that were restored differently then refuse each other, instead of serving
 * different keys.
 */
final class KeyspaceRestore {
    /**
     * How many keyspaces are restored at once. A small one mostly waits for the backup's target and
     * for syncs.
     */
    private static final int THREADS = 4;

    private static final long NO_ID = 0;

    /**
     * What all members must restore in the same way.
     *
     * @param main the state of the main store
     * @param revisionBump by how much each store's revision is raised
     * @param version the cluster version with which the keyspaces' raft groups begin
     */
    record Plan(RestoredCluster cluster, State main, long revisionBump, CompatVersion version) {
        /** Describes the plan. The new cluster IDs are computed from a hash of this text. */
        private String text() {
            return MemberIds.text(cluster.clusterId()) + " " + main.text() + " " + revisionBump;
        }
    }

    /**
     * The result of restoring all keyspaces.
     *
     * @param newClusterIdsByOld the new cluster IDs of the restored keyspaces, by their old ones
     * @param clusterId a cluster ID for the main store that follows from all restored states
     * @param missing the names of the keyspaces that could not be restored
     * @param furthestBehindClients the state of the store that has lost the most revisions,
     *     compared with the highest revision that its clients have seen
     */
    record Result(
            SortedMap<Long, Long> newClusterIdsByOld,
            long clusterId,
            List<String> missing,
            State furthestBehindClients) {}

    /**
     * The result for one keyspace.
     *
     * @param clusterId its new cluster ID; {@code NO_ID} if it was not restored
     * @param whyMissing why it could not be restored; null if it was
     */
    private record Outcome(
            Keyspace keyspace, long clusterId, State state, @Nullable String whyMissing) {}

    private final UtilContext context;
    private final KeyspaceSource source;
    private final Plan plan;
    private final StoppedReplicas replicas;
    private final Path scratch;

    /**
     * The replicas that earlier attempts at this restore have left, by the keyspace's name. The map
     * does not change once the threads run.
     */
    private final Map<String, List<StoppedReplicas.ReplicaDirectory>> earlierReplicas =
            new HashMap<>();

    /**
     * Prepares the restore.
     *
     * @param scratch a folder in the data directory, which an interrupted restore leaves in place
     */
    KeyspaceRestore(
            UtilContext context,
            KeyspaceSource source,
            Plan plan,
            StoppedReplicas replicas,
            Path scratch) {
        this.context = context;
        this.source = source;
        this.plan = plan;
        this.replicas = replicas;
        this.scratch = scratch;
    }

    /**
     * Restores the keyspaces, and prints a line for each.
     *
     * @param skipped the names of the keyspaces to leave out
     * @throws ToolFailure if the source or the disk fails. The keyspace is then not just left out,
     *     because the other members may be able to restore it
     */
    Result run(List<Keyspace> all, List<String> skipped) throws IOException, ToolFailure {
        Set<String> known = all.stream().map(Keyspace::name).collect(Collectors.toSet());
        for (String name : skipped) {
            if (!known.contains(name)) {
                throw ToolFailure.badArguments(
                        "--skip-keyspace: the cluster had no keyspace " + SafeText.of(name));
            }
            context.console()
                    .error("skipping keyspace " + name + "; it will not run until you restore it");
        }
        List<Keyspace> chosen =
                all.stream().filter(each -> !skipped.contains(each.name())).toList();
        keepOnlyEarlierReplicasOf(chosen);
        SortedMap<Long, Long> newClusterIdsByOld = new TreeMap<>();
        List<String> missing = new ArrayList<>();
        State furthestBehindClients = plan.main();
        for (Outcome outcome : restoreAll(chosen)) {
            if (outcome.whyMissing() == null) {
                newClusterIdsByOld.put(outcome.keyspace().clusterId(), outcome.clusterId());
                furthestBehindClients = furthestBehindClients.worseOf(outcome.state());
            } else {
                missing.add(outcome.keyspace().name());
            }
        }
        return new Result(
                newClusterIdsByOld,
                Lineage.next(plan.cluster().clusterId(), plan.text() + newClusterIdsByOld),
                missing.stream().sorted().toList(),
                furthestBehindClients);
    }

    /**
     * Finds the replicas of earlier attempts, puts those of the chosen keyspaces into {@code
     * earlierReplicas}, and deletes the others.
     */
    private void keepOnlyEarlierReplicasOf(List<Keyspace> chosen) throws IOException {
        chosen.forEach(each -> earlierReplicas.put(each.name(), new ArrayList<>()));
        for (StoppedReplicas.ReplicaDirectory found : replicas.list()) {
            List<StoppedReplicas.ReplicaDirectory> replicasOfKeyspace =
                    earlierReplicas.get(found.name());
            if (replicasOfKeyspace == null) {
                replicas.delete(found);
            } else {
                replicasOfKeyspace.add(found);
            }
        }
    }

    /**
     * Deletes what earlier attempts have made of a keyspace, except for the replica with the
     * cluster ID {@code keptId}. {@code NO_ID} keeps none.
     */
    private void deleteEarlierReplicas(Keyspace keyspace, long keptId) throws IOException {
        for (StoppedReplicas.ReplicaDirectory found :
                earlierReplicas.getOrDefault(keyspace.name(), List.of())) {
            if (found.clusterId() != keptId) {
                replicas.delete(found);
            }
        }
    }

    private List<Outcome> restoreAll(List<Keyspace> keyspaces) throws IOException, ToolFailure {
        List<Outcome> outcomes = new ArrayList<>();
        BlockingQueue<Runnable> waiting = new LinkedBlockingQueue<>();
        try (ExecutorService threads =
                new ThreadPoolExecutor(
                        THREADS, THREADS, /* keepAliveTime= */ 0, TimeUnit.SECONDS, waiting)) {
            CompletionService<Outcome> completions = new ExecutorCompletionService<>(threads);
            for (Keyspace each : keyspaces) {
                var _ = completions.submit(() -> restore(each));
            }
            try {
                while (outcomes.size() < keyspaces.size()) {
                    outcomes.add(completions.take().get());
                    printOutcome(outcomes.getLast(), outcomes.size() + " of " + keyspaces.size());
                }
            } finally {
                // After a failure, only the keyspaces that already have a thread are completed.
                waiting.clear();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof ToolFailure failure) {
                throw failure;
            }
            throw new IllegalStateException(e.getCause());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
        return outcomes;
    }

    private void printOutcome(Outcome outcome, String progressText) {
        boolean isRestored = outcome.whyMissing() == null;
        context.console()
                .error(
                        "%s keyspace %s (%s): %s"
                                .formatted(
                                        isRestored ? "restored" : "cannot restore",
                                        outcome.keyspace().name(),
                                        progressText,
                                        isRestored
                                                ? outcome.state().text()
                                                : outcome.whyMissing()));
    }

    private Outcome restore(Keyspace keyspace) throws ToolFailure {
        Path database = scratch.resolve(keyspace.name() + ".db");
        try {
            try {
                return restore(keyspace, source.find(keyspace), database);
            } catch (MissingDataException e) {
                if (e.needsOtherFlags()) {
                    throw ToolFailure.error(
                            "the restore has stopped at keyspace %s: %s\nRepeat the command with that, on all members. To do without this keyspace, give them --skip-keyspace %s"
                                    .formatted(keyspace.name(), e.getMessage(), keyspace.name()));
                }
                deleteEarlierReplicas(keyspace, NO_ID);
                return new Outcome(keyspace, NO_ID, State.of(""), String.valueOf(e.getMessage()));
            } finally {
                Files.deleteIfExists(database);
            }
        } catch (IOException | DatabaseException e) {
            throw ToolFailure.error(
                    "the restore has stopped at keyspace %s: %s. Repeat the command to go on. To do without this keyspace, give all members --skip-keyspace %s"
                            .formatted(
                                    keyspace.name(),
                                    SafeText.of(Failures.text(e)),
                                    keyspace.name()));
        }
    }

    private Outcome restore(Keyspace keyspace, KeyspaceSource.KeyspaceData data, Path database)
            throws IOException, MissingDataException {
        String name = keyspace.name();
        long memberId = plan.cluster().memberId();
        // The marker file records which state was restored. If an earlier attempt has restored the
        // same content, and its replica exists, nothing has to be read again.
        Path markerFile = scratch.resolve(name + ".note");
        String contentKey = data.contentId() + " " + plan.version();
        State earlierState = readMarker(markerFile, contentKey);
        if (earlierState != null
                && replicas.hasReplica(name, newClusterId(keyspace, earlierState), memberId)) {
            deleteEarlierReplicas(keyspace, newClusterId(keyspace, earlierState));
            return new Outcome(
                    keyspace,
                    newClusterId(keyspace, earlierState),
                    earlierState,
                    /* whyMissing= */ null);
        }
        // Delete the replicas of earlier attempts first, because the disk may not have room for
        // them and the new one.
        deleteEarlierReplicas(keyspace, NO_ID);
        Files.deleteIfExists(database);
        State state = data.writeTo(database);
        if (plan.revisionBump() > 0) {
            var _ =
                    RevisionBump.apply(
                            context.disk(), database, /* seenRevision= */ 0, plan.revisionBump());
        }
        // The last line shows that the three before it are complete.
        Files.write(
                markerFile,
                List.of(
                        contentKey,
                        state.text(),
                        state.revision() + " " + state.seenRevision(),
                        "end"));
        long clusterId = newClusterId(keyspace, state);
        ClusterView members = plan.cluster().members();
        replicas.create(
                name,
                new WalMetadata(memberId, clusterId),
                database,
                new StoppedReplicas.InitialState(
                        members,
                        /* index= */ members.members().size(),
                        InitialLogFiles.TERM,
                        plan.version()));
        return new Outcome(keyspace, clusterId, state, /* whyMissing= */ null);
    }

    /**
     * Reads the marker file in which an interrupted restore has recorded the state of a keyspace.
     * Returns null if the file is missing or incomplete, or has another {@code contentKey}.
     */
    private static @Nullable State readMarker(Path markerFile, String contentKey)
            throws IOException {
        List<String> lines =
                Files.exists(markerFile)
                        ? new String(Files.readAllBytes(markerFile), UTF_8).lines().toList()
                        : List.of();
        // The file is not synced, so it may be cut short. The caller trusts it only if a replica
        // exists whose cluster ID follows from the recorded state.
        if (lines.size() != 4
                || !lines.getFirst().equals(contentKey)
                || !lines.get(2).matches("\\d{1,19} \\d{1,19}")) {
            return null;
        }
        String[] revisions = lines.get(2).split(" ", 2);
        return new State(lines.get(1), Long.parseLong(revisions[0]), Long.parseLong(revisions[1]));
    }

    /**
     * Computes a keyspace's new cluster ID, which is the same on all members that restore the same
     * state.
     */
    private long newClusterId(Keyspace keyspace, State state) {
        return Lineage.next(
                keyspace.clusterId(),
                plan.text() + " " + MemberIds.text(keyspace.clusterId()) + " " + state.text());
    }
}
