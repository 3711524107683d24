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
import dev.plinth.server.state.storage.RestoredMember;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.tools.backup.KeyspaceSource;
import dev.plinth.tools.backup.KeyspaceSource.LackingException;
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
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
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
     * @param bump how far each revision moves ahead
     */
    record Plan(RestoredCluster cluster, State main, long bump, CompatVersion version) {
        private String text() {
            return MemberIds.text(cluster.clusterId()) + " " + main.text() + " " + bump;
        }
    }

    /**
     * The result of restoring all keyspaces.
     *
     * @param successors the new cluster IDs of the restored keyspaces, by their old ones
     * @param clusterId the new cluster ID of the main store
     * @param missing the names of the keyspaces that could not be restored
     * @param worst the state of the store that is furthest behind its clients
     */
    record Result(
            SortedMap<Long, Long> successors, long clusterId, List<String> missing, State worst) {}

    /**
     * The result for one keyspace.
     *
     * @param clusterId its new ID, if it was restored
     * @param lack why it could not be restored; null if it was
     */
    private record Outcome(Keyspace keyspace, long clusterId, State state, @Nullable String lack) {}

    private final UtilContext context;
    private final KeyspaceSource source;
    private final Plan plan;
    private final StoppedReplicas replicas;
    private final Path scratch;

    /** The replicas of earlier attempts, by name. It does not change once the threads run. */
    private final Map<String, List<StoppedReplicas.Found>> earlier = new HashMap<>();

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
     * @throws ToolFailure if the source or the disk fails, which may not happen to other members
     */
    Result run(List<Keyspace> all, List<String> skipped) throws IOException, ToolFailure {
        Set<String> known = all.stream().map(Keyspace::name).collect(Collectors.toSet());
        for (String name : skipped) {
            if (!known.contains(name)) {
                throw ToolFailure.arguments(
                        "--skip-keyspace: the cluster had no keyspace " + SafeText.of(name));
            }
            context.console()
                    .error("skipping keyspace " + name + "; it will not run until you restore it");
        }
        List<Keyspace> chosen =
                all.stream().filter(each -> !skipped.contains(each.name())).toList();
        noteEarlier(chosen);
        SortedMap<Long, Long> successors = new TreeMap<>();
        List<String> missing = new ArrayList<>();
        State worst = plan.main();
        for (Outcome outcome : restoreAll(chosen)) {
            if (outcome.lack() == null) {
                successors.put(outcome.keyspace().clusterId(), outcome.clusterId());
                worst = worst.worse(outcome.state());
            } else {
                missing.add(outcome.keyspace().name());
            }
        }
        long plainId = plan.cluster().clusterId();
        return new Result(
                successors,
                successors.isEmpty() ? plainId : Lineage.next(plainId, plan.text() + successors),
                missing.stream().sorted().toList(),
                worst);
    }

    /** Finds the replicas of earlier attempts, and frees the space of those that are not chosen. */
    private void noteEarlier(List<Keyspace> chosen) throws IOException {
        chosen.forEach(each -> earlier.put(each.name(), new ArrayList<>()));
        for (StoppedReplicas.Found found : replicas.list()) {
            List<StoppedReplicas.Found> ofName = earlier.get(found.name());
            if (ofName == null) {
                replicas.delete(found);
            } else {
                ofName.add(found);
            }
        }
    }

    /** Deletes what earlier attempts have made of a keyspace, apart from one cluster ID. */
    private void deleteEarlier(Keyspace keyspace, long keptId) throws IOException {
        for (StoppedReplicas.Found found : earlier.getOrDefault(keyspace.name(), List.of())) {
            if (found.clusterId() != keptId) {
                replicas.delete(found);
            }
        }
    }

    private List<Outcome> restoreAll(List<Keyspace> keyspaces) throws IOException, ToolFailure {
        List<Outcome> outcomes = new ArrayList<>();
        AtomicBoolean hasEnded = new AtomicBoolean();
        try (ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
            CompletionService<Optional<Outcome>> done = new ExecutorCompletionService<>(threads);
            for (Keyspace each : keyspaces) {
                var _ =
                        done.submit(() ->
                                hasEnded.get() ? Optional.empty() : Optional.of(restore(each)));
            }
            try {
                while (outcomes.size() < keyspaces.size()) {
                    outcomes.add(done.take().get().orElseThrow());
                    tell(outcomes.getLast(), outcomes.size() + " of " + keyspaces.size());
                }
            } finally {
                hasEnded.set(true);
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

    private void tell(Outcome outcome, String count) {
        boolean isRestored = outcome.lack() == null;
        context.console()
                .error(
                        "%s keyspace %s (%s): %s"
                                .formatted(
                                        isRestored ? "restored" : "cannot restore",
                                        outcome.keyspace().name(),
                                        count,
                                        isRestored ? outcome.state().text() : outcome.lack()));
    }

    private Outcome restore(Keyspace keyspace) throws ToolFailure {
        Path database = scratch.resolve(keyspace.name() + ".db");
        try {
            try {
                return restore(keyspace, source.find(keyspace), database);
            } catch (LackingException e) {
                deleteEarlier(keyspace, NO_ID);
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

    private Outcome restore(Keyspace keyspace, KeyspaceSource.Part part, Path database)
            throws IOException, LackingException {
        String name = keyspace.name();
        long memberId = plan.cluster().memberId();
        Path note = scratch.resolve(name + ".note");
        String key = part.key() + " " + plan.version();
        State noted = noted(note, key);
        if (noted != null && replicas.has(name, successor(keyspace, noted), memberId)) {
            deleteEarlier(keyspace, successor(keyspace, noted));
            return new Outcome(keyspace, successor(keyspace, noted), noted, null);
        }
        // Delete the replicas of earlier attempts first, because the disk may not have room for
        // them and the new one.
        deleteEarlier(keyspace, NO_ID);
        Files.deleteIfExists(database);
        State state = part.writeTo(database);
        if (plan.bump() > 0) {
            var _ = RevisionBump.apply(context.disk(), database, 0, plan.bump());
        }
        Files.write(
                note,
                List.of(key, state.text(), state.revision() + " " + state.seenRevision(), "end"));
        long clusterId = successor(keyspace, state);
        ClusterView members = plan.cluster().members();
        replicas.create(
                name,
                new WalMetadata(memberId, clusterId),
                database,
                new StoppedReplicas.Start(
                        members, members.members().size(), RestoredMember.TERM, plan.version()));
        return new Outcome(keyspace, clusterId, state, null);
    }

    /**
     * Reads the note in which an interrupted restore has recorded the state of a keyspace. Returns
     * null if there is no complete note, or if it is for other content than {@code key} identifies.
     */
    private static @Nullable State noted(Path note, String key) throws IOException {
        List<String> lines =
                Files.exists(note)
                        ? new String(Files.readAllBytes(note), UTF_8).lines().toList()
                        : List.of();
        // A note is not synced. It only counts together with the replica whose ID follows from it.
        if (lines.size() != 4
                || !lines.getFirst().equals(key)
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
    private long successor(Keyspace keyspace, State state) {
        return Lineage.next(
                keyspace.clusterId(),
                plan.text() + " " + MemberIds.text(keyspace.clusterId()) + " " + state.text());
    }
}
