package dev.plinth.server.replication.maintenance;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.ClusterRow;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Proposes requests that no client has sent, such as the end of an expired lease. It also lets the
 * member's own tasks wait for a read barrier. Any thread.
 */
public final class InternalProposer {
    private final LocalMember member;

    public InternalProposer(LocalMember member) {
        this.member = member;
    }

    /**
     * Proposes a request that needs no permissions and that any member may propose. A follower
     * forwards it to the leader.
     *
     * @param field the number of the request's field in {@code InternalRaftRequest}
     * @param outcome receives null if the request was executed, otherwise the error
     */
    public void propose(
            int field, MessageLite request, Consumer<@Nullable RefusedException> outcome) {
        propose(
                field,
                request,
                Caller.NOBODY,
                /* isPriority= */ false,
                /* requiredLeaderTerm= */ 0,
                outcome);
    }

    /**
     * Proposes a request that needs no permissions. The stage completes when the request has been
     * executed, or fails with a {@link RefusedException}.
     */
    public CompletionStage<Void> proposeAsync(int field, MessageLite request) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        propose(
                field,
                request,
                refusal -> {
                    if (refusal == null) {
                        done.complete(null);
                    } else {
                        done.completeExceptionally(refusal);
                    }
                });
        return done;
    }

    /**
     * Proposes to overwrite a row. The stage completes when this member has applied the entry, or
     * fails with a {@link RefusedException}.
     *
     * @param requiredLeaderTerm the term in which this member must still be the leader; 0 if any
     *     member may propose the row
     */
    public CompletionStage<Void> proposeRow(ClusterRow row, long requiredLeaderTerm) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        long id = member.nextRequestId();
        member.propose(
                new EntryProposal(id, row.entry(id)) {
                    @Override
                    public long requiredLeaderTerm() {
                        return requiredLeaderTerm;
                    }

                    @Override
                    public void applied(ApplyResult result) {
                        done.complete(null);
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        done.completeExceptionally(reason);
                    }
                });
        return done;
    }

    /**
     * Proposes a {@linkplain EntryProposal#probeEntry probe}. By storing it, a member shows that
     * its disk works, which an idle cluster would not reveal otherwise. Completes when this member
     * has applied the entry, which it may not have stored yet.
     */
    public CompletionStage<Void> probe() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        long id = member.nextRequestId();
        member.propose(
                new EntryProposal(id, EntryProposal.probeEntry(id)) {
                    @Override
                    public boolean isProbe() {
                        return true;
                    }

                    @Override
                    public void applied(ApplyResult result) {
                        done.complete(null);
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        done.completeExceptionally(reason);
                    }
                });
        return done;
    }

    /**
     * Waits for a read barrier: the stage completes once this member has applied all that is
     * committed now. Proposes nothing.
     */
    public CompletionStage<Void> readBarrier() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        member.readBarrier(
                BarrierCallback.of(() -> done.complete(null), done::completeExceptionally));
        return done;
    }

    /**
     * Proposes a request.
     *
     * @param caller the user to act as, if the request needs permissions
     * @param isPriority whether to accept it even if applying is far behind
     * @param requiredLeaderTerm the term in which this member must still be the leader; 0 if any
     *     member may propose it
     */
    void propose(
            int field,
            MessageLite request,
            Caller caller,
            boolean isPriority,
            long requiredLeaderTerm,
            Consumer<@Nullable RefusedException> outcome) {
        long id = member.nextRequestId();
        RequestHeader header =
                RequestHeader.newBuilder()
                        .setID(id)
                        .setUsername(caller.user())
                        .setAuthRevision(caller.authRevision())
                        .build();
        byte[] entry = EntryWriter.encode(field, request, header);
        member.propose(
                new EntryProposal(id, entry) {
                    @Override
                    public void applied(ApplyResult result) {
                        outcome.accept(
                                result instanceof ApplyResult.Refused(RefusedException reason)
                                        ? reason
                                        : null);
                    }

                    @Override
                    public boolean isPriority() {
                        return isPriority;
                    }

                    @Override
                    public long requiredLeaderTerm() {
                        return requiredLeaderTerm;
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        outcome.accept(reason);
                    }
                });
    }
}
