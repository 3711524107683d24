package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.mvccpb.KeyValue;
import org.junit.jupiter.api.Test;

class KeyNamespaceTest {
    private final KeyNamespace keys = new KeyNamespace(bytes("app/"));

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static RangeRequest read(String key, String end) {
        return RangeRequest.newBuilder().setKey(bytes(key)).setRangeEnd(bytes(end)).build();
    }

    @Test
    void rangesStayBelowThePrefix() {
        assertThat(keys.withPrefix(read("a", ""))).isEqualTo(read("app/a", ""));
        assertThat(keys.withPrefix(read("a", "c"))).isEqualTo(read("app/a", "app/c"));
        assertThat(keys.withPrefix(read("\0", "\0"))).isEqualTo(read("app/\0", "app0"));
        ByteString highest = ByteString.copyFrom(new byte[] {(byte) 0xff});
        assertThat(new KeyNamespace(highest).withPrefix(read("a", "\0")).getRangeEnd())
                .isEqualTo(bytes("\0"));
        assertThatThrownBy(() -> keys.withPrefix(read("", "\0")))
                .hasMessageContaining("key is not provided");
    }

    @Test
    void translatesNestedTransactions() {
        PutRequest put = PutRequest.newBuilder().setKey(bytes("a")).build();
        TxnRequest inner =
                TxnRequest.newBuilder()
                        .addFailure(RequestOp.newBuilder().setRequestPut(put))
                        .build();
        TxnRequest outer =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestTxn(inner))
                        .build();
        assertThat(
                        keys.withPrefix(outer)
                                .getSuccess(0)
                                .getRequestTxn()
                                .getFailure(0)
                                .getRequestPut()
                                .getKey())
                .isEqualTo(bytes("app/a"));
    }

    @Test
    void answersHideThePrefixAndOtherKeys() {
        RangeResponse response =
                RangeResponse.newBuilder()
                        .addKvs(KeyValue.newBuilder().setKey(bytes("app/a")))
                        .build();
        assertThat(keys.withoutPrefix(response).getKvs(0).getKey()).isEqualTo(bytes("a"));
        LeaseTimeToLiveResponse lease =
                LeaseTimeToLiveResponse.newBuilder()
                        .addKeys(bytes("app/a"))
                        .addKeys(bytes("other"))
                        .build();
        assertThat(keys.withoutPrefix(lease).getKeysList()).containsExactly(bytes("a"));
    }
}
