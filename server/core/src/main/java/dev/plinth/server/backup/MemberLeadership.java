package dev.plinth.server.backup;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.apply.EntryWriter;
import dev.plinth.server.member.ApplyResult;
import dev.plinth.server.member.EntryProposal;
import dev.plinth.server.member.LocalMember;
import dev.plinth.server.member.RefusedException;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The leadership of a real member. */
record MemberLeadership(LocalMember member) implements Leadership {
    @Override
    public boolean leads() {
        return member.leaderId() == member.memberId();
    }

    /** The entry lists the alarms, which needs no permission and works during an alarm. */
    @Override
    public void catchUp() throws IOException {
        long id = member.nextRequestId();
        byte[] entry =
                EntryWriter.encode(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        AlarmRequest.newBuilder().setAction(AlarmRequest.AlarmAction.GET).build(),
                        RequestHeader.newBuilder().setID(id).build());
        CompletableFuture<Optional<RefusedException>> outcome = new CompletableFuture<>();
        member.propose(
                new EntryProposal(id, entry) {
                    @Override
                    public void applied(ApplyResult result) {
                        outcome.complete(Optional.empty());
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        outcome.complete(Optional.of(reason));
                    }
                });
        // Every proposal ends, at the latest after the request timeout.
        RefusedException refusal = outcome.join().orElse(null);
        if (refusal != null) {
            throw new IOException("the cluster commits nothing: " + refusal.getMessage(), refusal);
        }
    }
}
