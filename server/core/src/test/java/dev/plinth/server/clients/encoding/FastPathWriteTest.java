package dev.plinth.server.clients.encoding;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Whatever the scan accepts must be what decoding and checking would have found. */
final class FastPathWriteTest {
    private static final int OPERATIONS_MAX = 2;
    private static final String PUT = " success { request_put { key: 'k' value: 'v' } }";

    private static byte[] encoded(String txn) throws TextFormat.ParseException {
        return TextFormat.parse(txn, TxnRequest.class).toByteArray();
    }

    private static long scan(byte[] bytes) {
        return FastPathWrite.summarizeTxn(bytes, 0, bytes.length, OPERATIONS_MAX);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "compare { target: MOD key: 'k' mod_revision: 300 }"
                        + PUT
                        + " failure { request_range { key: 'k' } }",
                "compare { target: CREATE key: 'k' create_revision: 0 } success { request_put { key: 'k' lease: -1 } }",
                "compare { result: LESS target: VALUE key: 'k' value: '' } compare { key: 'l' }"
                        + PUT,
                "success { request_delete_range { key: 'k' } } failure { request_put { key: 'k' lease: 1 } }"
            })
    void usualOneAndItsDamagedCopiesAgreeWithTheDecoder(String txn) throws Exception {
        byte[] usual = encoded(txn);
        assertThat(scan(usual)).isNotEqualTo(FastPathWrite.NEEDS_DECODING);
        for (int at = 0; at < usual.length; at++) {
            compare(Arrays.copyOf(usual, at));
            for (int value = 0; value < 256; value++) {
                byte[] changed = usual.clone();
                changed[at] = (byte) value;
                compare(changed);
            }
        }
    }

    /** Changing single bytes would not find a rule about a long key or value. */
    @Test
    void eachRuleOfTheValidatorIsKnownToTheFastPath() throws IOException {
        Path validator =
                Launcher.ofProject()
                        .resolveSibling("server/core/src/main/java")
                        .resolve(RequestValidator.class.getName().replace('.', '/') + ".java");
        assertThat(
                        Pattern.compile("\\bthrow ")
                                .matcher(Files.readString(validator))
                                .results()
                                .count())
                .as(
                        """
                        The refusals in RequestValidator. Most writes skip them. Write a rule about \
                        the key of a put into RequestValidator.errorOfPutKey. For any other rule \
                        about a write, let FastPathWrite return NEEDS_DECODING, add a case to \
                        othersAreLeftToTheDecoder, and then change this number\
                        """)
                .isEqualTo(12);
    }

    private static void compare(byte[] bytes) throws RefusedException {
        long summary = scan(bytes);
        if (summary == FastPathWrite.NEEDS_DECODING) {
            return;
        }
        TxnRequest txn = RequestDecoder.of(KVGrpc.getTxnMethod()).decode(bytes, 0, bytes.length);
        RequestValidator validator = new RequestValidator(OPERATIONS_MAX);
        var _ = validator.checkOperations(txn);
        validator.checkOverlap(txn);
        assertThat(txn.toByteArray()).isEqualTo(bytes);
        assertThat(RequestValidator.isReadOnly(txn)).isFalse();
        assertThat(FastPathWrite.chargeBytes(summary)).isEqualTo(BackendQuota.chargeOf(txn));
        List<RequestOp> all =
                Stream.concat(txn.getSuccessList().stream(), txn.getFailureList().stream())
                        .toList();
        assertThat(FastPathWrite.hasPut(summary))
                .isEqualTo(all.stream().anyMatch(RequestOp::hasRequestPut));
        assertThat(FastPathWrite.hasGet(summary))
                .isEqualTo(all.stream().anyMatch(RequestOp::hasRequestRange));
        assertThat(FastPathWrite.hasLease(summary))
                .isEqualTo(all.stream().anyMatch(op -> op.getRequestPut().getLease() != 0));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                PUT + PUT,
                "compare { key: 'a' } compare { key: 'b' } compare { key: 'c' }" + PUT,
                "compare { key: 'a' range_end: 'b' }" + PUT,
                "success { request_put { key: 'k' prev_kv: true } }",
                "success { request_put { key: '" + NamespaceQuotas.SPACE + "k' } }",
                "success { request_delete_range { key: 'k' range_end: 'l' } }",
                PUT + " failure { request_range { key: 'k' revision: 1 } }",
                "success { request_range { key: 'k' } }"
            })
    void othersAreLeftToTheDecoder(String txn) throws Exception {
        assertThat(scan(encoded(txn))).isEqualTo(FastPathWrite.NEEDS_DECODING);
    }
}
