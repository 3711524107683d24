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
 * The objects that all replicas of a member share. They may be simulated, without real sockets or
 * threads.
 *
 * @param main the member's own settings, directories, disk, clock and log
 * @param members the main store's members and version
 * @param extensions the providers that may create an extension for each replica. They get the
 *     replica's settings, in which the backup and the steward are off. The extensions' agents run
 *     on the shared threads
 * @param fairness schedules the calls of all stores; null if the replicas' calls are not scheduled
 * @param memberExtensionAdapter connects a replica to the member's own extensions, such as its
 *     backup. It returns an extension for that replica, or null if none is needed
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
        Function<KeyspaceHost, @Nullable MemberExtension> memberExtensionAdapter) {
    /** Creates a context for replicas without backup, audit log and steward. */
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

    /**
     * Creates a context for replicas without backup, audit log and steward, whose calls are not
     * scheduled.
     */
    public ReplicaContext(
            MemberContext main,
            Supplier<ClusterView> members,
            ReplicaNetwork network,
            ReplicaThreads threads,
            ReplicaEngines engines,
            SecureRandom random,
            List<ExtensionProvider> extensions) {
        this(main, members, network, threads, engines, random, extensions, /* fairness= */ null);
    }

    /** The main store's cluster version; null until its members have agreed on one. */
    @Nullable CompatVersion mainClusterVersion() {
        return CompatVersion.ofCluster(members.get().version());
    }
}
