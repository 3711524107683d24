package dev.plinth.server.replication.hashes;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.snapshot.DatabaseSnapshotSource;
import dev.plinth.server.state.snapshot.SuspectKeysException;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.TimeUnit;

/**
 * Decides whether this leader may send a snapshot while the alarm CORRUPT says that its keys may be
 * wrong. Normally it may not. The receiver may be the only member with the right keys, and
 * overwriting them could leave a majority with the wrong ones.
 *
 * <p>But a cluster that commits nothing cannot even disarm the alarm. In that state, a voter gets
 * the snapshot if it is new and so has no keys to lose, or if the operator has allowed it. The
 * alarm is then raised for the receiver too, so that it does not pass the keys on.
 */
public final class SuspectSnapshotGuard implements DatabaseSnapshotSource.Guard {
    /**
     * For how many election timeouts a probe may wait for a quorum. A probe is a log entry without
     * effect, which tests whether the cluster can commit.
     */
    private static final int PROBE_ELECTION_TIMEOUTS = 2;

    private static final long NO_PROBE = -1;

    private final LocalMember member;
    private final AlarmStore alarms;

    /** Whether the operator allows a snapshot for a voter that already has keys. */
    private final boolean mayOverwrite;

    private final boolean publishesNames;
    private final long probeTimeoutNanos;
    private final Clock clock;
    private final Log log;

    /** The commit index when the last probe was proposed. */
    private long probedIndex = NO_PROBE;

    private long probedAtNanos;

    /** Whether nothing was committed between the last two probes. */
    private boolean hasProbeFailed;

    /**
     * @param publishesNames whether each member publishes its name before it serves its first
     *     client
     */
    public SuspectSnapshotGuard(
            LocalMember member,
            AlarmStore alarms,
            ServerConfig config,
            boolean publishesNames,
            Clock clock,
            Log log) {
        this.member = member;
        this.alarms = alarms;
        this.mayOverwrite = config.raft().allowsSuspectSnapshots();
        this.publishesNames = publishesNames;
        this.probeTimeoutNanos =
                PROBE_ELECTION_TIMEOUTS
                        * TimeUnit.MILLISECONDS.toNanos(config.raft().electionMillis());
        this.clock = clock;
        this.log = log;
    }

    @Override
    public void check(long receiverId) throws SuspectKeysException {
        if (!alarms.mayBeCorrupt(member.memberId())) {
            return;
        }
        ClusterMember receiver =
                member.members().stream()
                        .filter(each -> each.id() == receiverId)
                        .findAny()
                        .orElse(null);
        if (receiver == null || receiver.isLearner() || !probeWhetherStuck()) {
            throw new SuspectKeysException(/* remedy= */ "");
        }
        if (!isNew(receiver) && !mayOverwrite) {
            String name = receiver.name().isEmpty() ? MemberIds.text(receiverId) : receiver.name();
            throw new SuspectKeysException(
                    "; the cluster commits nothing without "
                            + name
                            + ", which may have the only right keys: bring another voter back, or"
                            + " copy the data directory of "
                            + name
                            + " and restart this member with --allow-suspect-snapshots");
        }
        log.warn(
                "sending keys that may be wrong, because the cluster commits nothing otherwise",
                "remote-peer-id",
                MemberIds.text(receiverId));
        if (!alarms.mayBeCorrupt(receiverId)) {
            raiseAlarm(receiverId);
        }
    }

    /** Whether the voter has never served a client, which its missing name shows. */
    private boolean isNew(ClusterMember voter) {
        return publishesNames && voter.name().isEmpty();
    }

    /**
     * Returns whether the cluster is stuck: a probe has timed out, and nothing has been committed
     * since. Also proposes the next probe when it is due, without waiting for it. A later call sees
     * the result, because raft retries a snapshot that was refused. Checking the connections would
     * not do, because a voter whose disk hangs still responds.
     */
    private synchronized boolean probeWhetherStuck() {
        long committed = member.committedIndex();
        long now = clock.monotonicNanos();
        if (probedIndex == NO_PROBE || now - probedAtNanos >= probeTimeoutNanos) {
            hasProbeFailed = committed == probedIndex;
            probedIndex = committed;
            probedAtNanos = now;
            var _ = new InternalProposer(member).probe();
        }
        return hasProbeFailed && committed == probedIndex;
    }

    /**
     * Proposes the alarm CORRUPT for a member. The entry waits in the log, and is committed as soon
     * as the receiver has caught up.
     */
    private void raiseAlarm(long id) {
        AlarmRequest alarm =
                AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setMemberID(id)
                        .setAlarm(AlarmType.CORRUPT)
                        .build();
        new InternalProposer(member)
                .propose(InternalRaftRequest.ALARM_FIELD_NUMBER, alarm, _ -> {});
    }
}
