package dev.plinth.keyspaces.controller;

import com.google.protobuf.ByteString;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.ExtensionChange;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The operations of the main store that the {@link ReplicaController} uses. Thread-safe. Each
 * returned stage completes or fails within a time limit.
 */
public interface MainStore {
    long memberId();

    long clusterId();

    ClusterView members();

    /** Proposes a change of the catalog. Completes when it is applied here. */
    CompletionStage<Void> propose(ByteString change);

    /** Completes once this member has applied every entry that is committed now. */
    CompletionStage<Void> catchUp();

    /** Makes all applied entries durable in the database. This is the only method that blocks. */
    void checkpoint();

    /** Returns the implementation for a real member. */
    static MainStore of(OpenedMember openedMember) {
        LocalMember member = openedMember.consensus().member();
        return new MainStore() {
            @Override
            public long memberId() {
                return member.memberId();
            }

            @Override
            public long clusterId() {
                return member.clusterId();
            }

            @Override
            public ClusterView members() {
                return openedMember.membership().view();
            }

            @Override
            public CompletionStage<Void> propose(ByteString change) {
                CompletableFuture<Void> done = new CompletableFuture<>();
                long id = member.nextRequestId();
                member.propose(
                        new EntryProposal(id, ExtensionChange.entry(id, change)) {
                            @Override
                            public void applied(ApplyResult result) {
                                if (result instanceof ApplyResult.Refused(RefusedException why)) {
                                    failed(why);
                                } else {
                                    done.complete(null);
                                }
                            }

                            @Override
                            public void failed(RefusedException reason) {
                                done.completeExceptionally(reason);
                            }

                            // Heavy load on the main store must not delay the catalog's changes.
                            @Override
                            public boolean isPriority() {
                                return true;
                            }
                        });
                return done;
            }

            @Override
            public CompletionStage<Void> catchUp() {
                return new InternalProposer(member).readBarrier();
            }

            @Override
            public void checkpoint() {
                Backend backend = openedMember.backend().get();
                long index = backend.consistentIndex();
                backend.forceCommit();
                if (backend.damage() != null || backend.durableConsistentIndex() < index) {
                    throw new IllegalStateException("the database takes no writes");
                }
            }
        };
    }
}
