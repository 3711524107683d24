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
 * Compares the replicas of keyspaces in the data directories that are left of a cluster, for {@code
 * plinth util recover}. Each keyspace has its own log, so its newest replica may be on another
 * member than the newest main store.
 */
final class KeyspaceSurvivors {
    /**
     * A replica whose files are intact.
     *
     * @param memberDir the data directory of the member that has it
     * @param log the folder of its write-ahead log
     * @param survivor where its log ends, and the members of its raft group
     */
    record Copy(String memberDir, Path log, Survivor survivor) {}

    /**
     * The raft group of one keyspace.
     *
     * @param copies its intact replicas, the newest first; empty if all are damaged
     */
    record Group(String name, long clusterId, List<Copy> copies) {
        Copy newest() {
            return copies.getFirst();
        }

        /**
         * Whether a member's data directory has a replica whose log ends where the newest one does.
         */
        boolean isNewestIn(String memberDir) {
            Survivor best = newest().survivor();
            return copies.stream()
                    .anyMatch(each ->
                            each.memberDir().equals(memberDir)
                                    && each.survivor().lastTerm() == best.lastTerm()
                                    && each.survivor().lastIndex() == best.lastIndex());
        }

        /** Whether the voters whose logs are missing could have acknowledged a write alone. */
        boolean mayHaveLostWrites() {
            return 2 * (voters().size() - presentVoters()) > voters().size();
        }

        boolean hasQuorum() {
            return 2 * presentVoters() > voters().size();
        }

        private List<Long> voters() {
            return newest().survivor().members().stream()
                    .filter(each -> !each.isLearner())
                    .map(ClusterMember::id)
                    .toList();
        }

        /** The number of voters whose whole log is among the copies. */
        private long presentVoters() {
            return copies.stream()
                    .map(Copy::survivor)
                    .filter(each -> !each.hasLostLog())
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
        StoppedReplicas replicas = replicas(memberDir, walDir);
        for (StoppedReplicas.Found found : replicas.list()) {
            Group group =
                    groups.computeIfAbsent(
                            found.clusterId(),
                            id -> new Group(found.name(), id, new ArrayList<>()));
            StoppedStore files =
                    new StoppedStore(context, found.directory(), replicas.logOf(found.directory()));
            try {
                group.copies().add(new Copy(memberDir, files.log(), files.survey()));
                group.copies()
                        .sort(
                                Comparator.comparing(
                                        Copy::survivor, RecoveryAdvice.OLDEST_FIRST.reversed()));
            } catch (IOException e) {
                context.console()
                        .println(
                                SafeText.of(
                                        "%s is left out, although it may have been newer: %s"
                                                .formatted(found.directory(), e.getMessage())));
            }
        }
    }

    private StoppedReplicas replicas(String memberDir, @Nullable String walDir) {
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
    void collectInto(Survivor main) throws IOException, ToolFailure {
        StoppedReplicas replicas = replicas(main.dataDir(), main.walDir());
        ClusterMember self =
                main.members().stream()
                        .filter(each -> each.id() == main.memberId())
                        .findAny()
                        .orElseThrow(() ->
                                ToolFailure.error(
                                        "the cluster has removed the member of " + main.dataDir()));
        // This temporary file has a name that the member removes at its start, should it be left.
        Path database =
                DatabaseCommands.database(context.path(main.dataDir()))
                        .resolveSibling("tmp.keyspace");
        for (Group group : groups()) {
            if (group.copies().isEmpty() || group.isNewestIn(main.dataDir())) {
                continue;
            }
            Copy source = group.newest();
            Files.deleteIfExists(database);
            long revision =
                    new StoppedStore(context, Path.of(source.survivor().dataDir()), source.log())
                            .copyTo(database)
                            .revision();
            long id = ReplicaIds.next(latestId(group, self.id(), replicas));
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
            replicas.setAside(group.clusterId());
            // The new log continues the old one's indexes, so that another comparison finds this
            // replica to be the newest.
            replicas.create(
                    group.name(),
                    new WalMetadata(id, group.clusterId()),
                    database,
                    new StoppedReplicas.Start(
                            new ClusterView(
                                    soleMember,
                                    /* removed= */ Set.of(),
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
     * Returns the newest replica ID that a member is known to have had in a keyspace. The new
     * replica needs a later one, because a member does not run a replica whose ID is older than one
     * that it has had. A member's first replica has the member's own ID, and each later one the
     * next generation of it.
     */
    private static long latestId(Group group, long memberId, StoppedReplicas replicas)
            throws IOException {
        List<Long> ids = new ArrayList<>(List.of(memberId));
        group.copies()
                .forEach(copy -> copy.survivor().members().forEach(each -> ids.add(each.id())));
        for (StoppedReplicas.Found found : replicas.list()) {
            if (found.clusterId() == group.clusterId()) {
                replicas.replicaIn(found.directory()).ifPresent(ids::add);
            }
        }
        return ids.stream()
                .filter(id -> ReplicaIds.isOn(id, memberId))
                .max(Comparator.comparingInt(id -> ReplicaIds.generation(id, memberId)))
                .orElseThrow();
    }

    /**
     * Returns the cluster version in a replica's database. If it has none, the keyspace begins with
     * the oldest version, and then follows the main store's.
     */
    private CompatVersion versionOf(Path database) {
        // This only reads, but clusterVersion takes a write transaction.
        try (Database opened = Database.open(context.disk(), database, StoppedReplicas.DATABASE);
                WriteTransaction read = opened.beginWrite()) {
            return Objects.requireNonNullElse(
                    CompatVersion.ofCluster(RestoredDatabase.clusterVersion(read)),
                    CompatVersion.V3_5);
        }
    }
}
