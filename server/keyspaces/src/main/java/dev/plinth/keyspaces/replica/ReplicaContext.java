package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.memory.ReplicaEngines;
import dev.plinth.keyspaces.threads.ReplicaThreads;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.state.cluster.ClusterView;
import java.security.SecureRandom;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What all replicas of a member share. None of it has to have sockets or threads.
 *
 * @param main the member's own settings, directories, disk, clock and log
 * @param members the main store's members and version
 * @param extensions are asked for each replica, with its settings, which turn off the backup and
 *     the steward. The agents of their extensions run on the shared threads
 * @param features makes what the member's own extensions add to a replica
 */
public record ReplicaContext(
        MemberContext main,
        Supplier<ClusterView> members,
        ReplicaNetwork network,
        ReplicaThreads threads,
        ReplicaEngines engines,
        SecureRandom random,
        List<ExtensionProvider> extensions,
        @Nullable Fairness fairness,
        Function<KeyspaceHost, @Nullable MemberExtension> features) {
    /** For replicas without backup, audit log and steward. */
    public ReplicaContext(
            MemberContext main,
            Supplier<ClusterView> members,
            ReplicaNetwork network,
            ReplicaThreads threads,
            ReplicaEngines engines,
            SecureRandom random,
            List<ExtensionProvider> extensions,
            @Nullable Fairness fairness) {
        this(main, members, network, threads, engines, random, extensions, fairness, _ -> null);
    }

    /** For replicas whose calls are not scheduled. */
    public ReplicaContext(
            MemberContext main,
            Supplier<ClusterView> members,
            ReplicaNetwork network,
            ReplicaThreads threads,
            ReplicaEngines engines,
            SecureRandom random,
            List<ExtensionProvider> extensions) {
        this(main, members, network, threads, engines, random, extensions, null);
    }

    /** The main store's cluster version; null until its members have agreed on one. */
    @Nullable CompatVersion version() {
        return CompatVersion.ofCluster(members.get().version());
    }
}
