package dev.plinth.server.clients.api.kv;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeRequest.SortOrder;
import dev.plinth.api.etcdserverpb.RangeRequest.SortTarget;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.state.apply.CancellationCheck;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Requests over an interval that is read in several pieces, and the memory that they ask for. */
final class LargeIntervalTest {
    private static final int KEYS = 2500;
    private static final int VALUE_BYTES = 2000;
    private static final ByteString FROM = ByteString.copyFromUtf8("k");
    private static final ByteString END = ByteString.copyFromUtf8("l");

    private ServiceSurroundings around;
    private ReadView view;

    /** Key n has revision n + 2. */
    @BeforeEach
    void open(@TempDir Path folder) {
        around = new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run);
        for (int i = 0; i < KEYS; i++) {
            around.put(("k" + (10_000 + i)).getBytes(UTF_8), VALUE_BYTES);
        }
        view = around.store.read();
    }

    @AfterEach
    void close() {
        view.close();
        around.close();
    }

    private static RangeRequest.Builder all() {
        return RangeRequest.newBuilder().setKey(FROM).setRangeEnd(END);
    }

    private long inTxn(RangeRequest.Builder range) {
        RequestOp.Builder op = RequestOp.newBuilder().setRequestRange(range);
        return new ResponseSizes(_ -> false, Long.MAX_VALUE)
                .responseBytes(
                        TxnRequest.newBuilder().addSuccess(op).build(),
                        view,
                        CancellationCheck.NONE);
    }

    @Test
    void onlyReturnedValuesAreCharged() {
        assertThat(inTxn(all())).isGreaterThan(KEYS * VALUE_BYTES);
        assertThat(inTxn(all().setKeysOnly(true))).isLessThan(KEYS * 400);
        for (SortTarget target :
                new SortTarget[] {SortTarget.KEY, SortTarget.CREATE, SortTarget.VALUE}) {
            assertThat(
                            inTxn(
                                    all().setSortTarget(target)
                                            .setSortOrder(SortOrder.DESCEND)
                                            .setLimit(1)))
                    .isBetween((long) VALUE_BYTES, 64L << 10);
        }
    }

    @Test
    void deleteOfTooManyKeysIsOnlyCounted() {
        var delete = DeleteRangeRequest.newBuilder().setKey(FROM).setRangeEnd(END).setPrevKv(true);
        RequestOp op = RequestOp.newBuilder().setRequestDeleteRange(delete).build();
        TxnRequest twice = TxnRequest.newBuilder().addSuccess(op).addSuccess(op).build();
        assertThat(
                        new ResponseSizes(_ -> false, KEYS)
                                .responseBytes(twice, view, CancellationCheck.NONE))
                .isEqualTo(KEYS * 256L);
    }

    @Test
    void deleteIsChargedForEventsOnlyIfItIsWatched() {
        var delete = DeleteRangeRequest.newBuilder().setKey(FROM).setRangeEnd(END).build();
        long plain = new ResponseSizes(_ -> false, Long.MAX_VALUE).responseBytes(delete, view);
        assertThat(plain).isBetween(KEYS * 250L, KEYS * 300L);
        assertThat(new ResponseSizes(_ -> true, Long.MAX_VALUE).responseBytes(delete, view))
                .isGreaterThan(plain + KEYS * 80L);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1024, 1500, KEYS - 98})
    void piecesAddUpToTheWholeResult(int limit) {
        RangeQuery query = RangeQueries.of(all().setMinModRevision(100).setLimit(limit).build());
        RangeSize size = new RangeSize(query);
        int pieces = 1;
        while (size.addPiece(view)) {
            pieces++;
        }
        RangeResult whole = view.range(query);
        assertThat(pieces).isGreaterThan(1);
        assertThat(size.pairs()).isEqualTo(whole.size());
        assertThat(size.bytes()).isEqualTo(RangeBody.pairsOnly(whole).bytes());
        assertThat(size.more()).isEqualTo(whole.more());
    }

    @Test
    void compareSeesTheLastKey() throws RefusedException {
        assertThat(allAreOlderThan(KEYS + 2)).isTrue();
        assertThat(allAreOlderThan(KEYS + 1)).isFalse();
    }

    private boolean allAreOlderThan(long revision) throws RefusedException {
        TxnRequest txn = ServiceSurroundings.allOlderThan(FROM, END, revision);
        // The response of a failed transaction without operations is empty.
        return around.newTxnExecutor().read(txn, view, CancellationCheck.NONE).body().size() > 0;
    }
}
