package dev.plinth.server.backup;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Gives the backup what it needs from a running member: whether it leads, whether its data may be
 * corrupt, and ways to wait until its store is up to date.
 */
public record MemberLeadership(OpenedMember opened) implements BackupLeadership {
    private LocalMember member() {
        return opened.consensus().member();
    }

    @Override
    public boolean leads() {
        return member().leaderId() == member().memberId();
    }

    @Override
    public boolean isProvisional() {
        return member().isProvisional();
    }

    @Override
    public long term() {
        return member().raftTerm();
    }

    @Override
    public String clusterId() {
        return MemberIds.text(member().clusterId());
    }

    @Override
    public Origin origin() {
        return opened.origin().get();
    }

    @Override
    public @Nullable HistoryId historyId() {
        return HistoryId.read(opened.backend().get());
    }

    @Override
    public CompletableFuture<Void> proposeHistoryId(HistoryId id, long term) {
        return new InternalProposer(member()).proposeRow(id.row(), term).toCompletableFuture();
    }

    @Override
    public boolean hasCorruptAlarm() {
        return opened.alarms().isActive(AlarmType.CORRUPT);
    }

    @Override
    public boolean mayHaveCorruptData() {
        return opened.alarms().mayBeCorrupt(member().memberId());
    }

    /**
     * Proposes an entry without effect, and completes once this member has applied it, and so all
     * earlier entries too. The entry is a request for the list of alarms, because that needs no
     * permission and works during an alarm.
     */
    @Override
    public CompletableFuture<Void> catchUp() {
        long id = member().nextRequestId();
        byte[] entry =
                EntryWriter.encode(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        AlarmRequest.newBuilder().setAction(AlarmRequest.AlarmAction.GET).build(),
                        RequestHeader.newBuilder().setID(id).build());
        CompletableFuture<Void> outcome = new CompletableFuture<>();
        member().propose(
                        new EntryProposal(id, entry) {
                            @Override
                            public void applied(ApplyResult result) {
                                outcome.complete(null);
                            }

                            @Override
                            public void failed(RefusedException reason) {
                                outcome.completeExceptionally(
                                        new IOException(
                                                "the cluster commits nothing: "
                                                        + reason.getMessage(),
                                                reason));
                            }
                        });
        return outcome;
    }

    @Override
    public CompletableFuture<Void> finishCompactions() {
        return opened.store().compactionBarrier().toCompletableFuture();
    }
}
