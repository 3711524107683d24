package dev.plinth.server.clients.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.Applier;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.apply.V2DataGuard;
import dev.plinth.server.state.apply.Waiters;
import dev.plinth.server.state.auth.AuthApplier;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Transactions inside transactions. A member that cannot execute one from the log does not start
 * again, so each member must manage all that another one accepts.
 */
final class DeepTransactionTest {
    private final MemoryBudget memory = new MemoryBudget(1 << 24);
    private final List<ApplyResult> results = new ArrayList<>();
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
        around.enableAuth();
    }

    @AfterEach
    void stop() {
        around.close();
    }

    /** A put inside so many transactions. */
    private static TxnRequest nested(int levels) {
        RequestOp.Builder operation =
                RequestOp.newBuilder()
                        .setRequestPut(
                                PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")));
        for (int level = 1; level < levels; level++) {
            operation =
                    RequestOp.newBuilder()
                            .setRequestTxn(TxnRequest.newBuilder().addSuccess(operation));
        }
        return TxnRequest.newBuilder().addSuccess(operation).build();
    }

    @SuppressWarnings("NullAway") // the entry does not change the cluster
    private void apply(byte[] entry, int length) {
        Waiters waiters =
                new Waiters() {
                    @Override
                    public boolean isWaiting(long requestId) {
                        return true;
                    }

                    @Override
                    public void complete(long requestId, ApplyResult result) {
                        results.add(result);
                    }
                };
        new Applier(
                        new Applier.State(
                                around.store,
                                new AlarmStore(around.backend),
                                new AuthApplier(around.context.state().auth(), () -> true),
                                null,
                                new V2DataGuard("write-only", QuietLog.create()),
                                () -> 0),
                        around.context.state().quota(),
                        waiters,
                        () -> {},
                        TestClock.STOPPED,
                        around.context.measurements().recorder())
                .apply(entry, 0, length, true);
        assertThat(results).singleElement().isInstanceOf(ApplyResult.Done.class);
        try (ReadView view = around.store.read()) {
            assertThat(view.revision()).isEqualTo(2);
        }
    }

    @Test
    void deepestOneWithinTheDefaultLimitIsAcceptedAndApplied() throws Exception {
        int levels = ServiceLimits.DEFAULT.txnOperationsMax();
        around.call(KVGrpc.getTxnMethod(), around.headersOf("root"), nested(levels));
        Proposal proposal = around.member.proposals.getFirst();
        apply(proposal.entry(), proposal.entryLength());
    }

    /** An etcd member with a higher limit for operations may have written it. */
    @Test
    void deepestOneThatCanBeDecodedIsApplied() {
        Caller root = around.context.state().auth().root();
        byte[] entry =
                EntryWriter.encode(
                        InternalRaftRequest.TXN_FIELD_NUMBER,
                        nested(RequestValidator.NESTED_MESSAGES_MAX / 2),
                        RequestHeader.newBuilder()
                                .setID(1)
                                .setUsername(root.user())
                                .setAuthRevision(root.authRevision())
                                .build());
        apply(entry, entry.length);
    }
}
