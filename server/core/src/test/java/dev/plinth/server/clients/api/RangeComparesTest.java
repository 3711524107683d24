package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.rpc.Headers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A compare of an interval visits all its keys, and the check of quotas evaluates compares. */
final class RangeComparesTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("a");

    @TempDir private Path folder;

    @ParameterizedTest
    @CsvSource({
        "z,  false, true,  true",
        "z,  true,  true,  true",
        "z,  false, false, true",
        "'', false, true,  false",
        "'', true,  true,  false",
    })
    void onlyComparesOfIntervalsLeaveTheEventLoopAndCostMore(
            String end, boolean isNested, boolean hasBudget, boolean isLong) {
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addCompare(
                                Compare.newBuilder()
                                        .setKey(KEY)
                                        .setRangeEnd(ByteString.copyFromUtf8(end)))
                        .addSuccess(
                                RequestOp.newBuilder()
                                        .setRequestPut(PutRequest.newBuilder().setKey(KEY)))
                        .build();
        if (isNested) {
            txn =
                    TxnRequest.newBuilder()
                            .addFailure(RequestOp.newBuilder().setRequestTxn(txn))
                            .build();
        }
        List<Runnable> pool = new ArrayList<>();
        MemoryBudget memory = hasBudget ? new MemoryBudget(8 << 20) : MemoryBudget.unbounded();
        try (ServiceSurroundings around = new ServiceSurroundings(folder, memory, pool::add)) {
            KvCall call = (KvCall) around.call(KVGrpc.getTxnMethod(), Headers.NONE, txn).listener;

            assertThat(pool).hasSize(isLong ? 1 : 0);
            assertThat(call.writeCost() >= Costs.UNKNOWN).isEqualTo(isLong);
            pool.forEach(Runnable::run);
            assertThat(around.member.proposals).hasSize(1);
        }
    }
}
