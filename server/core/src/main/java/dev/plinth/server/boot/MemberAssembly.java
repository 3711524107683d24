package dev.plinth.server.boot;

import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.MemberMetrics;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.text.GoDuration;
import java.security.SecureRandom;
import java.util.function.UnaryOperator;

/**
 * Assembles a member from its opened files, on the threads and with the peers that it is given. It
 * opens no sockets, so it can build both the main store's member and each replica of a keyspace.
 * Nothing runs until {@link #startLoops} starts the loops and returns a {@link ConnectedMember}.
 */
public final class MemberAssembly {
    final MemberContext context;
    final StorePolicy policy;
    final MemberThreads threads;
    final SecureRandom random;
    final Passwords passwords;
    private final OpenedStorage engine;
    private final MemberCore core;
    private final OpenedMember openedMember;

    /**
     * @param parts gets every part that must be stopped, as soon as it runs
     * @param onRemoved runs when the cluster has removed the member
     */
    public MemberAssembly(
            MemberContext context,
            StorePolicy policy,
            OpenedStorage storage,
            MemberThreads threads,
            SecureRandom random,
            RunningParts parts,
            Runnable onRemoved)
            throws StartException {
        this.context = context;
        this.policy = policy;
        this.threads = threads;
        this.random = random;
        long cost = context.config().auth().bcryptCost();
        passwords = policy.newPasswords(cost, random, threads.passwords());
        core =
                MemberCore.wire(
                        context,
                        policy,
                        storage,
                        Runtime.getRuntime().maxMemory(),
                        random,
                        passwords,
                        threads.transfers(),
                        onRemoved);
        // From here on, only raft may hold the log entries that were read at the start, because it
        // drops them when it no longer needs them. The other parts would keep them in memory for
        // good.
        engine = storage.withoutEntries();
        openedMember = OpenedMember.of(context, engine, core, parts);
    }

    public OpenedStorage engine() {
        return engine;
    }

    public MemberCore core() {
        return core;
    }

    /** The member's open files and the loops on them, as extensions see them. */
    public OpenedMember openedMember() {
        return openedMember;
    }

    /**
     * Starts the loops, and creates the services. The caller then starts the {@link
     * ConnectedMember#timers}, and calls {@link Consensus#begin}.
     *
     * @param restrictForClients limits what clients can do to the membership
     * @param startAgain restarts the member. It runs if the database is so damaged that only a new
     *     start can install a leader's snapshot
     */
    public ConnectedMember startLoops(
            ConnectedMember.Peers peers,
            UnaryOperator<ClusterCalls> restrictForClients,
            Runnable startAgain)
            throws StartException {
        registerMetrics();
        LocalMember member = core.consensus().member();
        String clusterVersion = member.clusterVersion();
        context.log()
                .info(
                        "starting etcd server",
                        "local-member-id",
                        MemberIds.text(member.memberId()),
                        "local-server-version",
                        member.serverVersion(),
                        "cluster-id",
                        MemberIds.text(member.clusterId()),
                        "cluster-version",
                        clusterVersion == null ? "to_be_decided" : clusterVersion);
        return new ConnectedMember(this, peers, restrictForClients, startAgain);
    }

    /** Registers the metrics that are read from the member's parts. */
    private void registerMetrics() {
        Consensus consensus = core.consensus();
        MemberMetrics metrics = new MemberMetrics(context.metrics());
        metrics.registerLog(engine.openedLog().log(), consensus::logMemoryBytes);
        metrics.registerDatabase(engine.backend(), engine.store(), core.quota());
        metrics.registerDisks(context.dir().snap(), context.dir().wal());
        metrics.registerConsensus(consensus);
        LocalMember local = consensus.member();
        metrics.registerMember(local, () -> local.leaderId() == local.memberId());
        metrics.registerReplica(() -> context.config().steward().isReplica() && local.isLearner());
    }

    /**
     * Returns a check that reports the log's disk as stalled if a sync takes longer than the
     * request timeout, because no request that needs the log can succeed then.
     */
    public DiskWatchdog watchdog() {
        long limitNanos = context.config().raft().requestTimeoutNanos();
        EntryLog entryLog = engine.openedLog().log();
        // The check returns null while all is well, and otherwise describes the stall.
        return () -> {
            long runningNanos =
                    entryLog instanceof WalEntryLog log ? log.wal().commitRunningNanos() : 0;
            return runningNanos < limitNanos
                    ? null
                    : "the log's sync on %s has been running for %s"
                            .formatted(context.dir().wal(), GoDuration.format(runningNanos));
        };
    }
}
