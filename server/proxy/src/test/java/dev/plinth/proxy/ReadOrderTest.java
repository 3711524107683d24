package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import org.junit.jupiter.api.Test;

class ReadOrderTest {
    private static final RangeRequest LINEARIZABLE = RangeRequest.getDefaultInstance();
    private static final RangeRequest SERIALIZABLE =
            RangeRequest.newBuilder().setSerializable(true).build();

    private final ReadOrder order = new ReadOrder(true);

    private static RangeResponse at(long revision) {
        return RangeResponse.newBuilder()
                .setHeader(ResponseHeader.newBuilder().setRevision(revision))
                .build();
    }

    private static TxnRequest reading(RangeRequest range) {
        return TxnRequest.newBuilder()
                .addFailure(RequestOp.newBuilder().setRequestRange(range))
                .build();
    }

    @Test
    void onlyAReadThatGoesBackIsRepeated() {
        long before = order.revisionFloor();
        assertThat(order.retryRequestIfStale(SERIALIZABLE, at(9), before)).isNull();
        assertThat(order.retryRequestIfStale(SERIALIZABLE, at(8), before))
                .as("sent at the same time")
                .isNull();
        assertThat(order.retryRequestIfStale(SERIALIZABLE, at(9), order.revisionFloor())).isNull();
        assertThat(order.retryRequestIfStale(SERIALIZABLE, at(8), order.revisionFloor()))
                .isEqualTo(LINEARIZABLE);
        assertThat(order.retryRequestIfStale(LINEARIZABLE, at(8), order.revisionFloor())).isNull();
        assertThat(new ReadOrder(false).retryRequestIfStale(SERIALIZABLE, at(8), 9)).isNull();
    }

    @Test
    void aTransactionThatWritesIsNeverRepeated() {
        TxnResponse old = TxnResponse.getDefaultInstance();
        assertThat(order.retryRequestIfStale(reading(SERIALIZABLE), old, 9))
                .isEqualTo(reading(LINEARIZABLE));
        RequestOp.Builder put = RequestOp.newBuilder().setRequestPut(PutRequest.newBuilder());
        assertThat(
                        order.retryRequestIfStale(
                                reading(SERIALIZABLE).toBuilder().addSuccess(put).build(), old, 9))
                .isNull();
    }
}
