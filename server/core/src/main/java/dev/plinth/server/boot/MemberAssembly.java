package dev.plinth.server.boot;

import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.MemberMetrics;
import dev.plinth.server.boot.engine.MemberThreads;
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
 * Nothing runs until {@link #connect} starts the loops and returns a {@link ConnectedMember}.
 */
public final class MemberAssembly {
    final MemberContext context;
    final MemberThreads threads;
    final SecureRandom random;
    final Passwords passwords;
    private final Engine engine;
    private final MemberCore core;
    private final OpenedMember files;

    /**
     * @param parts gets every part that must be stopped, as soon as it runs
     * @param removal runs when the cluster has removed the member
     */
    public MemberAssembly(
            MemberContext context,
            StorePolicy policy,
            Engine opened,
            MemberThreads threads,
            SecureRandom random,
            RunningParts parts,
            Runnable removal)
            throws StartException {
        this.context = context;
        this.threads = threads;
        this.random = random;
        long cost = context.config().auth().bcryptCost();
        passwords = policy.newPasswords(cost, random, threads.passwords());
        core =
                MemberCore.wire(
                        context,
                        policy,
                        opened,
                        Runtime.getRuntime().maxMemory(),
                        random,
                        passwords,
                        threads.transfers(),
                        removal);
        // Only raft may refer to the entries that were read at the start. It drops those that it no
        // longer needs, but the other parts would keep all of them in memory.
        engine = opened.withoutEntries();
        files = OpenedMember.of(context, engine, core, parts);
    }

    public Engine engine() {
        return engine;
    }

    public MemberCore core() {
        return core;
    }

    /** The member's open files and the loops on them, as extensions see them. */
    public OpenedMember files() {
        return files;
    }

    /**
     * Starts the loops, and creates the services. The caller then starts the {@link
     * ConnectedMember#timers}, and calls {@link Consensus#begin}.
     *
     * @param forClients limits what clients can do to the membership
     * @param startAgain restarts the member. It runs if the database is so damaged that only a new
     *     start can install a leader's snapshot
     */
    public ConnectedMember connect(
            ConnectedMember.Peers peers,
            UnaryOperator<ClusterCalls> forClients,
            Runnable startAgain)
            throws StartException {
        tellMetrics();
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
        return new ConnectedMember(this, peers, forClients, startAgain);
    }

    /** Registers the metrics that are read from the member's parts. */
    private void tellMetrics() {
        Consensus consensus = core.consensus();
        MemberMetrics sources = new MemberMetrics(context.metrics());
        sources.log(engine.found().log(), consensus::logMemoryBytes);
        sources.database(engine.backend(), engine.store(), core.quota());
        sources.disks(context.dir().snap(), context.dir().wal());
        sources.consensus(consensus);
        LocalMember local = consensus.member();
        sources.member(local, () -> local.leaderId() == local.memberId());
        sources.replica(() -> context.config().steward().isReplica() && local.isLearner());
    }

    /**
     * Returns a check that reports the log's disk as stalled if a sync takes longer than the
     * request timeout, because no request that needs the log can succeed then.
     */
    public DiskWatchdog watchdog() {
        long limitNanos = context.config().raft().requestTimeoutNanos();
        EntryLog entryLog = engine.found().log();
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
