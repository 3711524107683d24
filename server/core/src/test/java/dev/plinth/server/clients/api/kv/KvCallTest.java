package dev.plinth.server.clients.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.SingleRequest;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.encoding.PlainEncoding;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Status;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Requests that Java and Go decode differently must not get into the log, which both read. */
final class KvCallTest {
    private final MemoryBudget memory = new MemoryBudget(8 << 20);
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private FakeCall put(String hex) {
        return around.start(new FakeCall(KVGrpc.getPutMethod()), HexFormat.of().parseHex(hex));
    }

    private FakeCall txn(byte[] request) {
        return around.start(new FakeCall(KVGrpc.getTxnMethod()), request);
    }

    static KvCall kvCall(FakeCall call) {
        return (KvCall) ((SingleRequest) call.listener).method();
    }

    /** The request's bytes in the log entry. */
    private static ByteString logged(FakeCall call) {
        assertThat(call.hasEnded()).as(() -> call.end().toString()).isFalse();
        CodedInputStream in = CodedInputStream.newInstance(kvCall(call).entry());
        try {
            var _ = in.readTag();
            return in.readBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 100, 300})
    void userIsAddedWithoutACopyUnlessTheNameIsLong(int nameBytes) {
        String name = "n".repeat(nameBytes);
        around.addUser(name, "some");
        around.enableAuth();
        PutRequest put =
                PutRequest.newBuilder().setKey(hex("01")).setValue(hex("02".repeat(200))).build();
        KvCall call = kvCall(around.call(KVGrpc.getPutMethod(), around.headersOf(name), put));
        RequestHeader header =
                RequestHeader.newBuilder()
                        .setID(call.requestId())
                        .setUsername(name)
                        .setAuthRevision(around.context.state().auth().revision())
                        .build();
        assertThat(Arrays.copyOf(call.entry(), call.entryLength()))
                .isEqualTo(EntryWriter.encode(InternalRaftRequest.PUT_FIELD_NUMBER, put, header));
        assertThat(call.entry().length == call.arrayFor(put.getSerializedSize()).length)
                .isEqualTo(nameBytes <= 100);
    }

    @Test
    void aSpaceBeforeTheUnitOfAQuotaStaysOutOfTheLog() {
        String spaced = "bytes=64 Mi keys=1 \tKi";
        String joined = "bytes=64Mi keys=1Ki";
        assertThat(
                        logged(
                                around.call(
                                        KVGrpc.getPutMethod(),
                                        Headers.NONE,
                                        pair("/plinth/quota/a", spaced))))
                .isEqualTo(pair("/plinth/quota/a", joined).toByteString());
        assertThat(logged(txn(quotas(spaced, spaced).toByteArray())))
                .isEqualTo(quotas(joined, spaced).toByteString());
        assertThat(txn(quotas("bytes=6 4Mi", "").toByteArray()).end().getCode())
                .isEqualTo(Status.Code.INVALID_ARGUMENT);
    }

    private static PutRequest pair(String key, String value) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFromUtf8(value))
                .build();
    }

    /** Puts a quota in each branch, one of them nested, and an ordinary key. */
    private static TxnRequest quotas(String quota, String ordinary) {
        RequestOp.Builder put =
                RequestOp.newBuilder().setRequestPut(pair("/plinth/quota/a", quota));
        return TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder().setRequestPut(pair("a", ordinary)))
                .addSuccess(put)
                .addFailure(
                        RequestOp.newBuilder()
                                .setRequestTxn(TxnRequest.newBuilder().addSuccess(put)))
                .build();
    }

    @Test
    void anAppliedCallNoLongerKeepsItsRequest() {
        FakeCall call = put("0a016b120176");
        KvCall write = kvCall(call);
        assertThat(write.entry()).isNotEmpty();

        write.applied(new ApplyResult.Done(2, ResponseBody.EMPTY));

        assertThat(call.hasEnded()).isTrue();
        assertThat(write.entry()).isEmpty();
        assertThat(memory.chargedBytes(Use.WRITES)).isZero();
    }

    private void restart(int requestBytesMax, int txnOperationsMax, Executor threads) {
        around.close();
        ServiceLimits limits = new ServiceLimits(requestBytesMax, txnOperationsMax, 0, 1L << 40, 1);
        around = new ServiceSurroundings(folder, memory, threads, limits);
    }

    @Test
    void updateWithVeryManyComparesLeavesTheEventLoop() {
        List<Runnable> pool = new ArrayList<>();
        restart(1 << 20, 2000, pool::add);
        ByteString compares = hex("0a031a016b".repeat(1024));

        FakeCall call = txn(compares.concat(success(operation("k", "v"))).toByteArray());

        assertThat(pool).hasSize(1);
        assertThat(memory.chargedBytes(Use.WRITES)).isZero();
        pool.removeFirst().run();
        assertThat(decoded(logged(call)).getCompareCount()).isEqualTo(1024);
        assertThat(memory.chargedBytes(Use.WRITES)).isPositive();
    }

    /** This budget has room for one response of unknown size, also after the limit was lowered. */
    @ParameterizedTest
    @ValueSource(ints = {1536 << 10, 1000})
    void onlyAFewGuardedUpdatesGoWithoutAnEstimate(int requestBytesMax) {
        restart(requestBytesMax, 128, Runnable::run);
        try (WriteView view = around.store.write()) {
            view.put(new byte[] {'k'}, new byte[100_000], 0);
            view.end();
        }
        ByteString compare = hex("0a0710021a016b3002");
        ByteString get = hex("1a050a030a016b");
        byte[] update = compare.concat(success(operation("k", "v"))).concat(get).toByteArray();
        FakeCall first = txn(update);
        assertThat(memory.chargedBytes(Use.READS)).isZero();
        FakeCall second = txn(update);
        assertThat(memory.chargedBytes(Use.READS)).isGreaterThan(100_000);
        first.cancel();
        second.cancel();
        txn(update);
        assertThat(memory.chargedBytes(Use.READS)).isZero();
    }

    @ParameterizedTest
    @CsvSource({
        "usual,            0a0161120162, 0a0161120162",
        "wrong wire type,  08010a0161,   0a0161",
        "unknown field,    0a01617a0162, 0a0161",
        "key twice,        0a01620a0161, 0a0161",
        "unusual length,   0a810061,     0a0161",
    })
    void putIsLoggedInTheUsualEncoding(String name, String sent, String logged) {
        assertThat(HexFormat.of().formatHex(logged(put(sent)).toByteArray()))
                .as(name)
                .isEqualTo(logged);
    }

    @Test
    void endOfAGroupThatNeverBeganIsRefused() {
        assertThat(put("0a01610c").end().getCode()).isEqualTo(Status.Code.INTERNAL);
    }

    /** Java merges the two puts, and Go takes only the second one. */
    @Test
    void operationGivenTwiceIsLoggedAsOne() {
        ByteString twice = operation("k", "v").concat(operation("k", ""));
        assertMerged(success(twice));
    }

    /**
     * A negative number in an enum takes five bytes here and ten in our encoding, which makes up
     * for the five bytes that the merged put is shorter.
     */
    @Test
    void shortNegativeEnumDoesNotHideAnOperationGivenTwice() {
        ByteString compare = hex("0a0908ffffffff0f1a0163");
        ByteString sent = compare.concat(success(operation("k", "v").concat(operation("k", ""))));
        assertThat(decoded(sent).getSerializedSize()).isEqualTo(sent.size());
        assertMerged(sent);
    }

    private static TxnRequest decoded(ByteString sent) {
        return RequestDecoder.of(KVGrpc.getTxnMethod()).decode(sent.toByteArray(), 0, sent.size());
    }

    private void assertMerged(ByteString sent) {
        FakeCall received = txn(sent.toByteArray());
        TxnRequest message = decoded(sent);
        assertThat(message.getSuccess(0).getRequestPut().getValue().toStringUtf8()).isEqualTo("v");
        assertThat(logged(received)).isEqualTo(message.toByteString());
    }

    private static ByteString hex(String hex) {
        return ByteString.copyFrom(HexFormat.of().parseHex(hex));
    }

    private static ByteString operation(String key, String value) {
        return RequestOp.newBuilder()
                .setRequestPut(
                        PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8(key))
                                .setValue(ByteString.copyFromUtf8(value)))
                .build()
                .toByteString();
    }

    private static ByteString success(ByteString operation) {
        return ByteString.copyFrom(
                        new byte[] {
                            TxnRequest.SUCCESS_FIELD_NUMBER << 3 | 2, (byte) operation.size()
                        })
                .concat(operation);
    }

    @Test
    void usualTransactionIsNotCopied() {
        TxnRequest request =
                TxnRequest.newBuilder()
                        .addCompare(Compare.newBuilder().setResult(Compare.CompareResult.LESS))
                        .addSuccess(
                                RequestOp.newBuilder()
                                        .setRequestRange(RangeRequest.newBuilder().setLimit(-1)))
                        .build();
        assertThat(PlainEncoding.isPlain(request, request.toByteArray().length)).isTrue();
    }

    /** These requests are encoded again for the log, with everything that the message contains. */
    @Test
    void fieldsOfTheWrongTypeAreDroppedFromOtherRequests() {
        assertThat(
                        RequestDecoder.of(LeaseGrpc.getLeaseGrantMethod())
                                .decode(HexFormat.of().parseHex("0a01611007"), 0, 5))
                .isEqualTo(LeaseGrantRequest.newBuilder().setID(7).build());
    }

    @Test
    void transactionsMayBeNestedAsDeepAsTheLimit() {
        TxnRequest txn = TxnRequest.getDefaultInstance();
        for (int depth = 2; depth < RequestValidator.NESTED_MESSAGES_MAX; depth += 2) {
            txn =
                    TxnRequest.newBuilder()
                            .addSuccess(RequestOp.newBuilder().setRequestTxn(txn))
                            .build();
        }
        assertThat(decoded(txn.toByteString()).toByteString()).isEqualTo(txn.toByteString());
    }
}
