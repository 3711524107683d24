package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Whatever the scan accepts must be what decoding and checking would have found. */
final class SimpleWriteTest {
    private static final String GUARD = "compare { target: MOD key: 'k' mod_revision: 300 }";
    private static final String PUT = " success { request_put { key: 'k' value: 'v' } }";
    private static final String GET = " failure { request_range { key: 'k' } }";

    /** All tests reuse it, as the applier does. */
    private final SimpleWrite write = new SimpleWrite();

    private static byte[] encoded(String txn) throws TextFormat.ParseException {
        return TextFormat.parse(txn, TxnRequest.class).toByteArray();
    }

    private boolean isSimple(byte[] txn) {
        return write.readTxn(txn, 0, txn.length);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                GUARD + PUT + GET,
                "compare { target: CREATE key: 'k' create_revision: 0 } success { request_put { key: 'k' lease: -1 } }",
                "compare { target: MOD key: 'k' mod_revision: -1 } success { request_put { key: 'k' value: 'v' lease: 1 } }",
                GUARD + " success { request_delete_range { key: 'k' } }" + GET
            })
    void usualOneAndItsDamagedCopiesAgreeWithTheDecoder(String txn) throws Exception {
        byte[] usual = encoded(txn);
        assertThat(isSimple(usual)).isTrue();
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
    void eachRuleOfTheValidatorIsKnown() throws IOException {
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
                        about a write, let SimpleWrite decline it, add a case to \
                        othersAreLeftToTheDecoder, and then change this number\
                        """)
                .isEqualTo(12);
    }

    private void compare(byte[] bytes) throws Exception {
        if (!isSimple(bytes)) {
            return;
        }
        TxnRequest txn = TxnRequest.parseFrom(bytes);
        RequestValidator validator = new RequestValidator(/* txnOperationsMax= */ 1);
        var _ = validator.checkOperations(txn);
        validator.checkOverlap(txn);
        assertThat(txnThatWasRead(bytes).toByteArray()).isEqualTo(bytes);
        assertThat(write.chargeBytes()).isEqualTo(BackendQuota.chargeOf(txn));
    }

    /** Builds a transaction from nothing but what the scan has found. */
    private TxnRequest txnThatWasRead(byte[] bytes) {
        ByteString key = ByteString.copyFrom(write.key(bytes));
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        Compare.Builder compare = txn.addCompareBuilder().setKey(key);
        if (write.comparesMod()) {
            compare.setTarget(Compare.CompareTarget.MOD).setModRevision(write.expectedRevision());
        } else {
            compare.setTarget(Compare.CompareTarget.CREATE)
                    .setCreateRevision(write.expectedRevision());
        }
        if (write.isPut()) {
            txn.addSuccessBuilder()
                    .getRequestPutBuilder()
                    .setKey(key)
                    .setValue(ByteString.copyFrom(bytes, write.valueOffset(), write.valueLength()))
                    .setLease(write.lease());
        } else {
            txn.addSuccessBuilder().getRequestDeleteRangeBuilder().setKey(key);
        }
        if (write.getsKeyOtherwise()) {
            txn.addFailureBuilder().getRequestRangeBuilder().setKey(key);
        }
        return txn.build();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                GUARD,
                PUT,
                GUARD + PUT + PUT,
                GUARD + GUARD + PUT,
                "compare { target: MOD key: 'k' }" + PUT,
                "compare { target: MOD key: 'l' mod_revision: 1 }" + PUT,
                "compare { target: MOD key: 'k' mod_revision: 1 range_end: 'l' }" + PUT,
                "compare { result: LESS target: MOD key: 'k' mod_revision: 1 }" + PUT,
                GUARD + " success { request_put { key: 'k' prev_kv: true } }",
                GUARD + " success { request_delete_range { key: 'k' range_end: 'l' } }",
                GUARD + " success { request_range { key: 'k' } }",
                GUARD + PUT + " failure { request_range { key: 'k' revision: 1 } }",
                GUARD + PUT + " failure { request_range { key: 'l' } }"
            })
    void othersAreLeftToTheDecoder(String txn) throws Exception {
        assertThat(isSimple(encoded(txn))).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"k, true", "'', false", NamespaceQuotas.SPACE + "k, false"})
    void putIsSimpleIfItsKeyIsValidWithAnyValue(String key, boolean isSimple) {
        byte[] put =
                PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build().toByteArray();
        assertThat(write.readPut(put, 0, put.length)).isEqualTo(isSimple);
    }
}
