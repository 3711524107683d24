package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.TextFormat;
import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.key.PlainWrite;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.ResponseBody;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A write that is read in place must have the same effects as one that protobuf has parsed. */
final class PlainWriteTest {
    /** Changes nothing about a request, except that it is not a plain one any more. */
    private static final UnknownFieldSet UNKNOWN =
            UnknownFieldSet.newBuilder()
                    .addField(99, UnknownFieldSet.Field.newBuilder().addVarint(1).build())
                    .build();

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
                    "alarm { action: ACTIVATE memberID: 1 alarm: NOSPACE }",
                    "alarm { action: DEACTIVATE memberID: 1 alarm: NOSPACE }",
                    "alarm { action: DEACTIVATE memberID: 1 alarm: NOSPACE }");

    private final Random random = new Random(1);

    private ByteString key() {
        return ByteString.copyFromUtf8(String.valueOf((char) ('a' + random.nextInt(3))));
    }

    private PutRequest put(ByteString key, int valueBytesMax) {
        byte[] value = new byte[random.nextInt(3) * random.nextInt(valueBytesMax / 2)];
        random.nextBytes(value);
        long lease = random.nextBoolean() ? 0 : random.nextInt(3) - 1;
        return PutRequest.newBuilder()
                .setKey(key)
                .setValue(ByteString.copyFrom(value))
                .setLease(lease)
                .build();
    }

    private TxnRequest guarded(PutRequest put, boolean comparesMod, long revision, boolean gets) {
        Compare.Builder compare = Compare.newBuilder().setKey(put.getKey());
        if (comparesMod) {
            compare.setTarget(Compare.CompareTarget.MOD).setModRevision(revision);
        } else {
            compare.setTarget(Compare.CompareTarget.CREATE).setCreateRevision(revision);
        }
        TxnRequest.Builder txn =
                TxnRequest.newBuilder()
                        .addCompare(compare)
                        .addSuccess(RequestOp.newBuilder().setRequestPut(put));
        if (gets) {
            txn.addFailure(
                    RequestOp.newBuilder()
                            .setRequestRange(RangeRequest.newBuilder().setKey(put.getKey())));
        }
        return txn.build();
    }

    private InternalRaftRequest.Builder write(ApplierFixture member) {
        PutRequest put = put(key(), 4000);
        if (random.nextInt(3) == 0) {
            return InternalRaftRequest.newBuilder().setPut(put);
        }
        try (ReadView view = member.store.read()) {
            RangeResult now = view.range(RangeQuery.ofKey(put.getKey().toByteArray()));
            long revision =
                    now.size() == 0
                            ? 0
                            : random.nextBoolean() ? now.modRevision(0) : now.createRevision(0);
            return InternalRaftRequest.newBuilder()
                    .setTxn(guarded(put, random.nextBoolean(), revision, random.nextBoolean()));
        }
    }

    private static InternalRaftRequest.Builder parse(String text) throws IOException {
        return TextFormat.parse(text, InternalRaftRequest.class).toBuilder();
    }

    private static String outcome(ApplierFixture member, InternalRaftRequest.Builder request)
            throws IOException {
        member.apply(request.build().toByteArray());
        ApplyResult result = member.results.removeLast();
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

    @Test
    void bothWaysGiveTheSameResponsesAndState(@TempDir Path first, @TempDir Path second)
            throws IOException {
        int guardedInPlace = 0;
        int denied = 0;
        try (ApplierFixture inPlace = new ApplierFixture(first);
                ApplierFixture parsing = new ApplierFixture(second)) {
            for (int step = 0; step < 1000; step++) {
                InternalRaftRequest.Builder request =
                        step >= 500 && step < 500 + USERS.size()
                                ? parse(USERS.get(step - 500))
                                : random.nextInt(8) == 0
                                        ? parse(OTHERS.get(random.nextInt(OTHERS.size())))
                                        : write(inPlace);
                request.setHeader(
                        RequestHeader.newBuilder()
                                .setID(1)
                                .setUsername(random.nextBoolean() ? "u" : "root")
                                .setAuthRevision(100));
                inPlace.isAwaited = random.nextBoolean();
                parsing.isAwaited = inPlace.isAwaited;
                InternalRaftRequest.Builder unusual = request.clone();
                if (request.hasPut()) {
                    unusual.getPutBuilder().setUnknownFields(UNKNOWN);
                } else if (request.hasTxn()) {
                    unusual.getTxnBuilder().setUnknownFields(UNKNOWN);
                }
                String expected = outcome(parsing, unusual);
                assertThat(outcome(inPlace, request)).as("step %d", step).isEqualTo(expected);
                denied += expected.startsWith("PERMISSION_DENIED") ? 1 : 0;
                guardedInPlace += request.hasTxn() && expected.contains(" 10011a") ? 1 : 0;
            }
            assertThat(inPlace.store.hashKv(0)).isEqualTo(parsing.store.hashKv(0));
        }
        assertThat(guardedInPlace).isGreaterThan(30);
        assertThat(denied).isGreaterThan(30);
    }

    @Test
    void whateverIsAcceptedMeansTheSameToProtobuf() throws IOException {
        PlainWrite plain = new PlainWrite();
        int accepted = 0;
        for (int i = 0; i < 20_000; i++) {
            PutRequest put = put(key(), 6);
            boolean isTxn = random.nextBoolean();
            byte[] bytes =
                    isTxn
                            ? guarded(
                                            put,
                                            random.nextBoolean(),
                                            random.nextLong() >> random.nextInt(64),
                                            random.nextBoolean())
                                    .toByteArray()
                            : put.toByteArray();
            assertThat(read(plain, bytes, isTxn)).isTrue();
            bytes =
                    Arrays.copyOf(
                            bytes,
                            bytes.length + (random.nextInt(4) == 0 ? random.nextInt(5) - 2 : 0));
            int at = random.nextInt(bytes.length);
            bytes[at] =
                    (byte)
                            (random.nextBoolean()
                                    ? random.nextInt(64)
                                    : bytes[at] ^ 1 << random.nextInt(8));
            if (read(plain, bytes, isTxn)) {
                accepted++;
                PutRequest seen =
                        PutRequest.newBuilder()
                                .setKey(ByteString.copyFrom(plain.key(bytes)))
                                .setValue(
                                        ByteString.copyFrom(
                                                bytes, plain.valueOffset(), plain.valueLength()))
                                .setLease(plain.lease())
                                .build();
                if (isTxn) {
                    TxnRequest parsed = TxnRequest.parseFrom(bytes);
                    assertThat(parsed)
                            .isEqualTo(
                                    guarded(
                                            seen,
                                            plain.comparesMod(),
                                            plain.revision(),
                                            parsed.getFailureCount() > 0));
                } else {
                    assertThat(PutRequest.parseFrom(bytes)).isEqualTo(seen);
                }
            }
        }
        assertThat(accepted).isBetween(1000, 19_000);
    }

    private static boolean read(PlainWrite plain, byte[] bytes, boolean isTxn) {
        return isTxn
                ? plain.readGuardedPut(bytes, 0, bytes.length)
                : plain.readPut(bytes, 0, bytes.length);
    }
}
