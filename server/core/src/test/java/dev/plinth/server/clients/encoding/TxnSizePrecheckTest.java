package dev.plinth.server.clients.encoding;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Test;

class TxnSizePrecheckTest {
    private static final int MAX = 16;

    private static final ByteString KEY = ByteString.copyFromUtf8("key");

    /** Makes a request large enough to be checked. */
    private static final PutRequest LARGE =
            PutRequest.newBuilder()
                    .setKey(KEY)
                    .setValue(ByteString.copyFrom(new byte[TxnSizePrecheck.SMALL_BYTES]))
                    .build();

    private interface Check {
        void run() throws RefusedException, IOException;
    }

    private static boolean refuses(Check check) throws IOException {
        try {
            check.run();
            return false;
        } catch (RefusedException e) {
            assertThat(e.error()).isEqualTo(EtcdError.TOO_MANY_OPERATIONS);
            return true;
        }
    }

    private static boolean refusesEncoded(TxnRequest request, int operationsMax)
            throws IOException {
        byte[] body = request.toByteArray();
        byte[] entry = new byte[body.length + 9];
        System.arraycopy(body, 0, entry, 5, body.length);
        return refuses(() -> new TxnSizePrecheck(operationsMax).check(entry, 5, body.length));
    }

    private static TxnRequest random(Random random, int depth) {
        TxnRequest.Builder txn =
                TxnRequest.newBuilder().addSuccess(RequestOp.newBuilder().setRequestPut(LARGE));
        for (int i = random.nextInt(MAX / 3); i > 0; i--) {
            txn.addCompare(Compare.newBuilder().setKey(KEY));
        }
        for (int i = random.nextInt(MAX / 3); i > 0; i--) {
            txn.addSuccess(operation(random, depth));
        }
        for (int i = random.nextInt(MAX / 3); i > 0; i--) {
            txn.addFailure(operation(random, depth));
        }
        return txn.build();
    }

    private static RequestOp operation(Random random, int depth) {
        return depth > 0 && random.nextInt(3) == 0
                ? RequestOp.newBuilder().setRequestTxn(random(random, depth - 1)).build()
                : RequestOp.newBuilder().setRequestPut(PutRequest.newBuilder().setKey(KEY)).build();
    }

    @Test
    void rejectsTheSameTransactionsAsTheValidator() throws IOException {
        Random random = new Random(20261223);
        RequestValidator validator = new RequestValidator(MAX);
        int refused = 0;
        for (int i = 0; i < 300; i++) {
            TxnRequest request = random(random, 3);
            boolean expected =
                    refuses(() -> {
                        var _ = validator.checkOperations(request);
                    });
            assertThat(refusesEncoded(request, MAX)).isEqualTo(expected);
            refused += expected ? 1 : 0;
        }
        assertThat(refused).isBetween(30, 270);
    }

    /** The parser rejects these requests. Before that, their depth must not overflow the stack. */
    @Test
    void leavesDeepNestingToTheParser() throws IOException {
        byte[] nested = {};
        for (int depth = 0; depth < 10_000; depth++) {
            nested = field(TxnRequest.SUCCESS_FIELD_NUMBER, field(4, nested));
        }
        byte[] encoded = nested;
        assertThat(encoded.length).isGreaterThan(TxnSizePrecheck.SMALL_BYTES);
        TxnSizePrecheck check = new TxnSizePrecheck(Integer.MAX_VALUE);
        assertThat(refuses(() -> check.check(encoded, 0, encoded.length))).isFalse();
    }

    private static byte[] field(int number, byte[] content) {
        ByteString.Output out = ByteString.newOutput();
        out.write(number << 3 | 2);
        int rest = content.length;
        for (; rest > 127; rest >>>= 7) {
            out.write(rest | 128);
        }
        out.write(rest);
        out.write(content, 0, content.length);
        return out.toByteString().toByteArray();
    }
}
