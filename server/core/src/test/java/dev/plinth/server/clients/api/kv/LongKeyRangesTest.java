package dev.plinth.server.clients.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeRequest.SortOrder;
import dev.plinth.api.etcdserverpb.RangeRequest.SortTarget;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.apply.CancellationCheck;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Requests that copy keys, in an interval where very long keys follow short ones. */
final class LongKeyRangesTest {
    private static final int SHORT_KEYS = 70;
    private static final int LONG_KEYS = 40;
    private static final int KEYS = SHORT_KEYS + LONG_KEYS;
    private static final int LONG_BYTES = 256 << 10;
    private static final int BUDGET_BYTES = 8 << 20;
    private static final ByteString FROM = ByteString.copyFromUtf8("k");
    private static final ByteString END = ByteString.copyFromUtf8("l");

    private final List<RangeResponse> responses = new ArrayList<>();
    private ServiceSurroundings around;
    private ReadView view;

    /** Key n has revision n + 2. */
    @BeforeEach
    void open(@TempDir Path folder) {
        around = new ServiceSurroundings(folder, new MemoryBudget(BUDGET_BYTES), Runnable::run);
        for (int i = 0; i < KEYS; i++) {
            byte[] key = new byte[i < SHORT_KEYS ? 2 : LONG_BYTES];
            key[0] = 'k';
            key[1] = (byte) i;
            around.put(key, 1);
        }
        view = around.store.read();
    }

    @AfterEach
    void close() {
        view.close();
        around.close();
    }

    private static RangeRequest.Builder keys() {
        return RangeRequest.newBuilder().setKey(FROM).setRangeEnd(END).setKeysOnly(true);
    }

    private FakeCall call(RangeRequest.Builder range) {
        FakeCall call = new FakeCall(KVGrpc.getRangeMethod(), Headers.NONE);
        call.receiver =
                response -> {
                    try {
                        responses.add(RangeResponse.parseFrom(response.toByteArray()));
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                };
        return around.start(call, range.build().toByteArray());
    }

    @ParameterizedTest
    @EnumSource(names = {"KEY", "VALUE"})
    void piecesHoldFewLongKeys(SortTarget target) {
        RangeSize size = new RangeSize(RangeQueries.of(keys().setSortTarget(target).build()));
        for (boolean goesOn = true; goesOn; ) {
            long before = size.bytes();
            goesOn = size.addPiece(view);
            assertThat(size.bytes() - before).isLessThan(1 << 20);
        }
        assertThat(size.pairs()).isEqualTo(KEYS);
        assertThat(size.more()).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"0, 110, false", "110, 110, false", "109, 109, true", "71, 71, true"})
    void listInKeyOrderMayExceedTheBudget(int limit, int pairs, boolean more) {
        assertThat(call(keys().setLimit(limit)).end().isOk()).isTrue();

        RangeResponse response = responses.getFirst();
        assertThat(response.getKvsCount()).isEqualTo(pairs);
        assertThat(response.getKvs(pairs - 1).getModRevision()).isEqualTo(pairs + 1);
        assertThat(response.getMore()).isEqualTo(more);
        assertThat(response.getCount()).isEqualTo(KEYS);
    }

    @Test
    void sortIsChargedForTheKeysThatItHolds() {
        RangeRequest.Builder last = keys().setSortOrder(SortOrder.DESCEND).setLimit(1);
        assertThat(call(last).end().getDescription()).contains("a call gets at most");

        var txn = TxnRequest.newBuilder().addSuccess(RequestOp.newBuilder().setRequestRange(last));
        assertThat(
                        new ResponseSizes(_ -> false, Long.MAX_VALUE)
                                .responseBytes(txn.build(), view, CancellationCheck.NONE))
                .isGreaterThan(LONG_KEYS * LONG_BYTES);
    }

    @Test
    void sortOfLongKeysThatFitIsAnswered() {
        call(keys().setSortOrder(SortOrder.DESCEND).setLimit(1).setMaxModRevision(90));

        assertThat(responses.getFirst().getKvs(0).getModRevision()).isEqualTo(90);
    }

    @Test
    void deleteIsChargedForLongKeysAfterShortOnes() {
        var delete = DeleteRangeRequest.newBuilder().setKey(FROM).setRangeEnd(END).build();

        assertThat(new ResponseSizes(_ -> false, Long.MAX_VALUE).responseBytes(delete, view))
                .isGreaterThan(LONG_KEYS * LONG_BYTES);
    }

    @Test
    void deleteIsNotMeasuredBeyondTheBudget() {
        var delete = DeleteRangeRequest.newBuilder().setKey(FROM).setRangeEnd(END).build();

        assertThat(new ResponseSizes(_ -> false, 1 << 20).responseBytes(delete, view))
                .isBetween((1L << 20) + 1, 2L << 20);
    }

    @ParameterizedTest
    @CsvSource({"112, true", "111, false"})
    void compareSeesTheLastKey(long revision, boolean holds) throws RefusedException {
        TxnRequest txn = ServiceSurroundings.allOlderThan(FROM, END, revision);

        assertThat(
                        around.newTxnExecutor()
                                .readAsMessage(txn, view, CancellationCheck.NONE)
                                .getSucceeded())
                .isEqualTo(holds);
    }
}
