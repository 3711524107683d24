package dev.plinth.keyspaces.policy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.rpc.Headers;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Queue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The limits of a keyspace's requests. */
final class TenantPolicyTest {
    private static final ByteString FROM = ByteString.copyFromUtf8("k");
    private static final ByteString END = ByteString.copyFromUtf8("l");

    private final Queue<Runnable> pool = new ArrayDeque<>();
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void open() {
        open(ServiceLimits.DEFAULT);
    }

    private void open(ServiceLimits limits) {
        around = new ServiceSurroundings(folder, new MemoryBudget(64 << 20), pool::add, limits);
        Tenants.limit(around);
    }

    @AfterEach
    void close() {
        around.close();
    }

    private static TxnRequest txn(String kind, int times, ByteString end) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < times; i++) {
            switch (kind) {
                case "compare" -> txn.mergeFrom(ServiceSurroundings.allOlderThan(FROM, end, 9));
                case "range" ->
                        txn.addSuccessBuilder()
                                .setRequestRange(
                                        RangeRequest.newBuilder()
                                                .setKey(FROM)
                                                .setRangeEnd(end)
                                                .setMinModRevision(9));
                default ->
                        txn.addFailureBuilder()
                                .setRequestDeleteRange(
                                        DeleteRangeRequest.newBuilder()
                                                .setKey(FROM)
                                                .setRangeEnd(end));
            }
        }
        return txn.build();
    }

    private static TxnRequest.Builder nested(int times, TxnRequest inner) {
        RequestOp op = RequestOp.newBuilder().setRequestTxn(inner).build();
        return TxnRequest.newBuilder().addAllSuccess(Collections.nCopies(times, op));
    }

    private FakeCall call(TxnRequest txn) {
        return around.call(KVGrpc.getTxnMethod(), Headers.NONE, txn);
    }

    private void runPool() {
        while (!pool.isEmpty()) {
            pool.remove().run();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"compare", "range", "delete"})
    void keyspaceRefusesTooManyIntervalsBeforeAnyWork(String kind) {
        FakeCall call = call(nested(16, txn(kind, 64, END)).mergeFrom(txn(kind, 1, END)).build());

        assertThat(pool).isEmpty();
        assertThat(around.member.proposals).isEmpty();
        assertThat(call.end().getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(call.end().getDescription())
                .startsWith("etcdserver: too many operations in txn request: ")
                .contains("1025", "1024");
    }

    @ParameterizedTest
    @CsvSource({"16, l", "64, ''"})
    void limitSparesFewerIntervalsAndSingleKeys(int times, String end) {
        var _ = call(nested(times, txn("compare", 64, ByteString.copyFromUtf8(end))).build());
        runPool();

        assertThat(around.member.proposals).hasSize(1);
    }

    @Test
    void keyspaceTakesAllThatItsFlagAllowsWithoutNesting() {
        around.close();
        open(new ServiceLimits(1 << 20, 500, 1, 1, 1));

        var _ =
                call(
                        txn("compare", 500, END).toBuilder()
                                .mergeFrom(txn("range", 500, END))
                                .mergeFrom(txn("delete", 500, END))
                                .build());
        runPool();

        assertThat(around.member.proposals).hasSize(1);
    }
}
