package dev.plinth.keyspaces.membership;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.ReplicationState;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Membership;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Implements {@link RaftGroup} with the parts of a running replica.
 *
 * @param calls changes the group's replicas. It must not do the checks of {@code
 *     --strict-reconfig-check}, which take five seconds
 */
record LocalRaftGroup(ConsensusMember member, Membership membership, ClusterCalls calls)
        implements RaftGroup {
    /**
     * How many entries a replica may lack and still count as caught up. The followers of a busy
     * group always lack the entries that are on their way.
     */
    private static final long LAG_MAX = 1000;

    @Override
    public long id() {
        return member.memberId();
    }

    @Override
    public long leaderId() {
        return member.leaderId();
    }

    @Override
    public long term() {
        return member.raftTerm();
    }

    @Override
    public long appliedIndex() {
        return member.appliedIndex();
    }

    @Override
    public ClusterView view() {
        return membership.view();
    }

    @Override
    public Set<Long> caughtUpIds() {
        Map<Long, ProgressStatus> all = member.progress();
        // A leader with a slow disk has stored less than its followers.
        long longest = all.values().stream().mapToLong(ProgressStatus::match).max().orElse(0);
        Set<Long> ids = new HashSet<>(Set.of(id()));
        if (all.containsKey(id())) {
            all.forEach((id, progress) -> {
                // In raft's states PROBE and SNAPSHOT, a replica counts as caught up only if it
                // lacks no entry.
                long lagMax = progress.state() == ReplicationState.REPLICATE ? LAG_MAX : 0;
                if (progress.match() > 0 && longest - progress.match() <= lagMax) {
                    ids.add(id);
                }
            });
        }
        return ids;
    }

    @Override
    public CompletableFuture<Progress> readProgress() {
        CompletableFuture<Progress> result = new CompletableFuture<>();
        member.inspect(status -> {
            Map<Long, Long> stored = new HashMap<>();
            // Report no progress during a transfer of the leadership, so that no change is
            // proposed. A proposal would wait for the end of the transfer, and then go to the next
            // leader.
            if (status.leadTransferee() == 0) {
                status.progress().forEach((id, progress) -> stored.put(id, progress.match()));
            }
            result.complete(new Progress(status.hardState().term(), status.applied(), stored));
        });
        return result;
    }

    @Override
    public CompletableFuture<?> apply(GroupChange change) {
        CompletionStage<?> done =
                switch (change) {
                    // The probe is an entry that lists the alarms. That needs no permission, and
                    // works even while an alarm is raised.
                    case GroupChange.Probe() ->
                            new InternalProposer(member)
                                    .proposeAsync(
                                            InternalRaftRequest.ALARM_FIELD_NUMBER,
                                            AlarmRequest.getDefaultInstance());
                    case GroupChange.Add(long id, List<String> urls) -> calls.addLearner(id, urls);
                    case GroupChange.Promote(long id) -> calls.promoteAsLeader(id);
                    case GroupChange.Update(long id, List<String> urls) -> calls.update(id, urls);
                    case GroupChange.Remove(long id) -> calls.remove(id);
                    case GroupChange.HandOver(long id) -> calls.transferLeadership(id);
                };
        return done.toCompletableFuture();
    }
}
