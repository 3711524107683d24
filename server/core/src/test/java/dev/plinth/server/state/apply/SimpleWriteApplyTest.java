package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.testing.RandomWrites;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A write that is read in place must have the same effects as one that protobuf has parsed. */
final class SimpleWriteApplyTest {
    private static final List<String> USERS =
            List.of(
                    "auth_user_add { name: 'root' options { no_password: true } }",
                    "auth_user_grant_role { user: 'root' role: 'root' }",
                    "auth_user_add { name: 'u' options { no_password: true } }",
                    "auth_role_add { name: 'r' }",
                    "auth_role_grant_permission { name: 'r' perm { permType: WRITE key: 'a' } }",
                    "auth_role_grant_permission { name: 'r' perm { permType: READ key: 'b' } }",
                    "auth_role_grant_permission { name: 'r' perm { permType: READWRITE key: 'c' } }",
                    "auth_user_grant_role { user: 'u' role: 'r' }",
                    "auth_enable {}");

    private static final List<String> OTHERS =
            List.of(
                    "lease_grant { ID: -1 TTL: 100 }",
                    "lease_grant { ID: 1 TTL: 100 }",
                    "lease_revoke { ID: 1 }",
                    "delete_range { key: 'c' }",
                    "put { key: '" + NamespaceQuotas.SPACE + "b' value: 'bytes=1000' }",
                    "delete_range { key: '" + NamespaceQuotas.SPACE + "' range_end: 'a' }",
                    "delete_range { key: '" + NamespaceQuotas.SPACE + "' range_end: 'a' }",
                    "alarm { action: ACTIVATE memberID: 1 alarm: NOSPACE }",
                    "alarm { action: DEACTIVATE memberID: 1 alarm: NOSPACE }",
                    "alarm { action: DEACTIVATE memberID: 1 alarm: NOSPACE }");

    private static InternalRaftRequest.Builder entryOf(Message write) {
        return write instanceof PutRequest put
                ? InternalRaftRequest.newBuilder().setPut(put)
                : InternalRaftRequest.newBuilder().setTxn((TxnRequest) write);
    }

    private static InternalRaftRequest.Builder parse(String text) throws IOException {
        return TextFormat.parse(text, InternalRaftRequest.class).toBuilder();
    }

    private static String outcome(ApplierFixture member, InternalRaftRequest.Builder request)
            throws IOException {
        member.apply(request.build().toByteArray());
        ApplyResult result = member.results.getLast();
        StringBuilder text = new StringBuilder();
        if (result instanceof ApplyResult.Done(long revision, ResponseBody body)) {
            byte[] bytes = new byte[body.size()];
            CodedOutputStream out = CodedOutputStream.newInstance(bytes);
            body.writeTo(out);
            out.checkNoSpaceLeft();
            var message = body instanceof ResponseBody.WithMessage known ? known.message() : null;
            assertThat(message == null ? new byte[0] : message.toByteArray()).isEqualTo(bytes);
            text.append(revision).append(' ').append(HexFormat.of().formatHex(bytes));
        } else {
            text.append(((ApplyResult.Refused) result).reason().error());
        }
        for (String kind : List.of("range", "put", "txn")) {
            text.append(' ')
                    .append(member.metrics.counter("etcd_mvcc_" + kind + "_total", "").value());
        }
        return text.toString();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void bothWaysGiveTheSameResponsesAndState(long seed, @TempDir Path first, @TempDir Path second)
            throws Exception {
        Random random = new Random(seed);
        RandomWrites writes = new RandomWrites(random);
        int guardedInPlace = 0;
        int denied = 0;
        try (ApplierFixture inPlace = new ApplierFixture(first);
                ApplierFixture parsing = new ApplierFixture(second)) {
            for (int step = 0; step < 1000; step++) {
                InternalRaftRequest.Builder request;
                InternalRaftRequest.Builder unusual;
                boolean addsUser = step >= 500 && step < 500 + USERS.size();
                if (addsUser || random.nextInt(8) == 0) {
                    request =
                            parse(
                                    addsUser
                                            ? USERS.get(step - 500)
                                            : OTHERS.get(random.nextInt(OTHERS.size())));
                    unusual = request;
                } else {
                    Message write = nextValid(writes, inPlace);
                    request = entryOf(write);
                    unusual = entryOf(RandomWrites.notSimple(write));
                }
                RequestHeader.Builder header =
                        RequestHeader.newBuilder()
                                .setID(1)
                                .setUsername(random.nextBoolean() ? "u" : "root")
                                .setAuthRevision(100);
                inPlace.isAwaited = random.nextBoolean();
                parsing.isAwaited = inPlace.isAwaited;
                String expected = outcome(parsing, unusual.setHeader(header));
                assertThat(outcome(inPlace, request.setHeader(header)))
                        .as("step %d: %s", step, request)
                        .isEqualTo(expected);
                denied += expected.startsWith("PERMISSION_DENIED") ? 1 : 0;
                guardedInPlace += wasGuardedInPlace(inPlace) ? 1 : 0;
                assertThat(wasGuardedInPlace(parsing)).isFalse();
            }
            assertThat(inPlace.store.hashKv(0)).isEqualTo(parsing.store.hashKv(0));
        }
        assertThat(guardedInPlace).isGreaterThan(10);
        assertThat(denied).isGreaterThan(30);
    }

    private static boolean wasGuardedInPlace(ApplierFixture member) {
        return member.results.getLast() instanceof ApplyResult.Done done
                && done.body() instanceof GuardedPutBody;
    }

    /** Only valid writes get into the log. */
    private static Message nextValid(RandomWrites writes, ApplierFixture member) {
        RequestValidator validator = new RequestValidator(/* txnOperationsMax= */ 1);
        while (true) {
            Message write = writes.next(member.store);
            try {
                if (write instanceof PutRequest put) {
                    validator.check(put);
                } else {
                    var _ = validator.checkOperations((TxnRequest) write);
                }
                return write;
            } catch (RefusedException _) {
                // Try the next one.
            }
        }
    }
}
