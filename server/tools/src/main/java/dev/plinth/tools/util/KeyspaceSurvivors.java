package dev.plinth.tools.util;

import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.WalMetadata;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * For {@code plinth util recover}, finds the newest replica of each keyspace in a cluster's
 * surviving data directories, and copies it to the member that restarts the cluster. Each keyspace
 * has its own log, so its newest replica may be on another member than the newest main store.
 */
final class KeyspaceSurvivors {
    /**
     * A replica whose files are intact.
     *
     * @param memberDir the data directory of the member that has it
     * @param walDir the folder of its write-ahead log
     * @param survivor where its log ends, and the members of its raft group
     */
    record IntactReplica(String memberDir, Path walDir, Survivor survivor) {}

    /**
     * The raft group of one keyspace.
     *
     * @param intactReplicas its intact replicas, the newest first; empty if all are damaged
     */
    record Group(String name, long clusterId, List<IntactReplica> intactReplicas) {
        IntactReplica newest() {
            return intactReplicas.getFirst();
        }

        /**
         * Whether a member's data directory has a replica whose log ends where the newest one does.
         */
        boolean isNewestIn(String memberDir) {
            Survivor best = newest().survivor();
            return intactReplicas.stream()
                    .anyMatch(each ->
                            each.memberDir().equals(memberDir)
                                    && each.survivor().lastTerm() == best.lastTerm()
                                    && each.survivor().lastIndex() == best.lastIndex());
        }

        /**
         * Whether the voters whose logs are missing form a majority, which could have acknowledged
         * a write without the others.
         */
        boolean mayHaveLostWrites() {
            return 2 * (voters().size() - intactVoterCount()) > voters().size();
        }

        boolean hasQuorum() {
            return 2 * intactVoterCount() > voters().size();
        }

        private List<Long> voters() {
            return newest().survivor().members().stream()
                    .filter(each -> !each.isLearner())
                    .map(ClusterMember::id)
                    .toList();
        }

        /** The number of voters that have an intact replica with its whole log. */
        private long intactVoterCount() {
            return intactReplicas.stream()
                    .map(IntactReplica::survivor)
                    .filter(each -> !each.hasIncompleteLog())
                    .map(Survivor::memberId)
                    .distinct()
                    .filter(voters()::contains)
                    .count();
        }
    }

    private final UtilContext context;
    private final Map<Long, Group> groups = new LinkedHashMap<>();

    KeyspaceSurvivors(UtilContext context) {
        this.context = context;
    }

    /**
     * Reads the replicas in a member's data directory, and adds them to their groups. This works
     * even if the member's main store is damaged.
     */
    void add(String memberDir, @Nullable String walDir) throws IOException {
        StoppedReplicas replicas = replicasIn(memberDir, walDir);
        for (StoppedReplicas.ReplicaDirectory found : replicas.list()) {
            Group group =
                    groups.computeIfAbsent(
                            found.clusterId(),
                            id -> new Group(found.name(), id, new ArrayList<>()));
            StoppedStore files =
                    new StoppedStore(
                            context, found.directory(), replicas.walDirOf(found.directory()));
            try {
                group.intactReplicas()
                        .add(new IntactReplica(memberDir, files.logFolder(), files.inspect()));
                group.intactReplicas()
                        .sort(
                                Comparator.comparing(
                                        IntactReplica::survivor,
                                        RecoveryAdvice.OLDEST_FIRST.reversed()));
            } catch (IOException e) {
                context.console()
                        .println(
                                SafeText.of(
                                        "%s is left out, although it may have been newer: %s"
                                                .formatted(found.directory(), e.getMessage())));
            }
        }
    }

    private StoppedReplicas replicasIn(String memberDir, @Nullable String walDir) {
        return new StoppedReplicas(
                context.disk(),
                context.clock(),
                context.path(memberDir),
                walDir == null ? null : context.path(walDir),
                context.log());
    }

    /** Returns the keyspaces, sorted by name. */
    List<Group> groups() {
        return groups.values().stream().sorted(Comparator.comparing(Group::name)).toList();
    }

    /**
     * Copies the newest replica of each keyspace into the directory of the member that will be
     * started with {@code --force-new-cluster}. Each copy becomes the only member of its raft
     * group, and the member's own older replica is kept under another name.
     *
     * @param main that member's main store
     */
    void copyNewestInto(Survivor main) throws IOException, ToolFailure {
        StoppedReplicas replicas = replicasIn(main.dataDir(), main.walDir());
        ClusterMember self =
                main.members().stream()
                        .filter(each -> each.id() == main.memberId())
                        .findAny()
                        .orElseThrow(() ->
                                ToolFailure.error(
                                        "the cluster has removed the member of " + main.dataDir()));
        // If this temporary file is left behind, the member recognizes its name, and removes it at
        // its start.
        Path database =
                DatabaseCommands.databaseFile(context.path(main.dataDir()))
                        .resolveSibling("tmp.keyspace");
        for (Group group : groups()) {
            if (group.intactReplicas().isEmpty() || group.isNewestIn(main.dataDir())) {
                continue;
            }
            IntactReplica source = group.newest();
            Files.deleteIfExists(database);
            long revision =
                    new StoppedStore(context, Path.of(source.survivor().dataDir()), source.walDir())
                            .copyTo(database)
                            .revision();
            long id = ReplicaIds.next(latestReplicaId(group, self.id(), replicas));
            NavigableMap<Long, ClusterMember> soleMember = new TreeMap<>(Long::compareUnsigned);
            soleMember.put(
                    id,
                    new ClusterMember(
                            id,
                            self.name(),
                            self.peerUrls(),
                            /* clientUrls= */ List.of(),
                            /* isLearner= */ false));
            CompatVersion version = versionOf(database);
            // The new log continues the old one's indexes, so that another comparison finds this
            // replica to be the newest.
            replicas.replace(
                    group.name(),
                    new WalMetadata(id, group.clusterId()),
                    database,
                    new StoppedReplicas.InitialState(
                            new ClusterView(
                                    soleMember,
                                    /* removedIds= */ Set.of(),
                                    /* version= */ null,
                                    /* downgradeTarget= */ null),
                            source.survivor().lastIndex() + 1,
                            source.survivor().lastTerm(),
                            version));
            context.console()
                    .println(
                            "Took keyspace %s from %s, at revision %s."
                                    .formatted(
                                            group.name(),
                                            SafeText.of(source.memberDir()),
                                            revision));
        }
    }

    /**
     * Returns the newest replica ID that a member is known to have had in a keyspace. A member's
     * first replica has the member's own ID, and each replacement has the next generation of that
     * ID. The new replica needs a later generation, because a member never goes back to an older
     * ID.
     */
    private static long latestReplicaId(Group group, long memberId, StoppedReplicas replicas)
            throws IOException {
        List<Long> ids = new ArrayList<>(List.of(memberId));
        group.intactReplicas()
                .forEach(copy -> copy.survivor().members().forEach(each -> ids.add(each.id())));
        for (StoppedReplicas.ReplicaDirectory found : replicas.list()) {
            if (found.clusterId() == group.clusterId()) {
                replicas.replicaIdIn(found.directory()).ifPresent(ids::add);
            }
        }
        return ids.stream()
                .filter(id -> ReplicaIds.isOnMember(id, memberId))
                .max(Comparator.comparingInt(id -> ReplicaIds.generation(id, memberId)))
                .orElseThrow();
    }

    /**
     * Returns the cluster version in a replica's database. If it has none, the keyspace begins with
     * the oldest version, and then follows the main store's.
     */
    private CompatVersion versionOf(Path database) {
        // This only reads, but clusterVersion takes a write transaction.
        try (Database opened =
                        Database.open(context.disk(), database, StoppedReplicas.DATABASE_OPTIONS);
                WriteTransaction transaction = opened.beginWrite()) {
            return Objects.requireNonNullElse(
                    CompatVersion.ofCluster(RestoredDatabase.clusterVersion(transaction)),
                    CompatVersion.V3_5);
        }
    }
}
