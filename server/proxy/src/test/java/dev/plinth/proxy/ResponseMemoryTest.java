package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.api.v3electionpb.LeaderResponse;
import dev.plinth.proxy.memory.ResponseCharge;
import dev.plinth.proxy.memory.ResponseChargeInterceptor;
import dev.plinth.proxy.memory.StreamWindows;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ResponseMemoryTest {
    private static final int BUDGET = 3 << 20;

    private final ClusterDouble wires = new ClusterDouble();
    private final MemoryBudget memory = new MemoryBudget(BUDGET);

    /** The pool has room for three windows, and a fourth one can be overcommitted. */
    private final StreamWindows windows = new StreamWindows(new MemoryBudget(6 << 20), 1200 << 10);

    private final List<Client<?, ?>> clients = new ArrayList<>();

    /** The token of each request that has reached the member. */
    private final List<String> tokens = new ArrayList<>();

    private final List<StreamObserver<RangeStreamResponse>> streams = new ArrayList<>();
    private Channel cluster;

    private static KeyValue pair(long bytes) {
        return KeyValue.newBuilder().setValue(ByteString.copyFrom(new byte[(int) bytes])).build();
    }

    /** A member that responds to a range with as many bytes as its limit says. */
    private final class Member extends KVGrpc.KVImplBase {
        @Override
        public void range(RangeRequest request, StreamObserver<RangeResponse> proxy) {
            tokens.add(ClientIdentity.current().token());
            proxy.onNext(RangeResponse.newBuilder().addKvs(pair(request.getLimit())).build());
            proxy.onCompleted();
        }

        @Override
        public void rangeStream(RangeRequest request, StreamObserver<RangeStreamResponse> proxy) {
            streams.add(proxy);
        }

        @Override
        public void deleteRange(
                DeleteRangeRequest request, StreamObserver<DeleteRangeResponse> proxy) {
            tokens.add(ClientIdentity.current().token());
            proxy.onNext(DeleteRangeResponse.newBuilder().addPrevKvs(pair(BUDGET / 2)).build());
            proxy.onCompleted();
        }
    }

    /** A client's call, which holds its memory until {@link #end}. */
    private final class Client<Q, A> extends ClientCall.Listener<A> {
        private final List<RefusedException> refusals = new ArrayList<>();
        private final ResponseCharge charge;
        private final ClientCall<Q, A> call;
        private int responses;
        private @Nullable Status status;

        Client(MethodDescriptor<Q, A> method, Q request) throws Exception {
            FakeCall front = new FakeCall(method);
            front.loop = task -> wires.scheduler().schedule(0, task);
            charge = new ResponseCharge(memory, front, refusals::add);
            call =
                    new ClientIdentity("ann", /* requiresLeader= */ false)
                            .newContext()
                            .withValue(ResponseCharge.CURRENT, charge)
                            .call(() -> cluster.newCall(method, CallOptions.DEFAULT));
            call.start(this, new Metadata());
            call.request(1);
            call.sendMessage(request);
            call.halfClose();
            clients.add(this);
            wires.settle();
        }

        @Override
        public void onMessage(A response) {
            responses++;
        }

        @Override
        public void onClose(Status end, Metadata trailers) {
            status = end;
        }

        boolean isServed() {
            return responses == 1 && status != null && status.isOk() && refusals.isEmpty();
        }

        void end() {
            charge.close();
            wires.settle();
        }
    }

    @BeforeEach
    void startMember() throws IOException {
        cluster =
                ClientInterceptors.intercept(
                        wires.cluster(new Member()),
                        new ResponseChargeInterceptor(/* hasNamespace= */ false, windows));
    }

    @AfterEach
    void allMemoryComesBack() {
        clients.forEach(Client::end);
        wires.close();
        assertThat(memory.takenFromPoolsBytes()).isZero();
        assertThat(memory.waitingCalls()).isZero();
        assertThat(windows.memory().chargedBytes(Use.READS)).isZero();
    }

    private Client<?, ?> range(int bytes) throws Exception {
        return new Client<>(
                KVGrpc.getRangeMethod(), RangeRequest.newBuilder().setLimit(bytes).build());
    }

    @Test
    void readsThatDoNotFitTogetherAreAllServedInOrder() throws Exception {
        for (int i = 0; i < 60; i++) {
            range(BUDGET / 20);
        }
        assertThat(clients.getLast().isServed()).isFalse();
        for (Client<?, ?> client : clients) {
            assertThat(client.isServed()).isTrue();
            assertThat(memory.takenFromPoolsBytes()).isLessThanOrEqualTo(BUDGET);
            client.end();
        }
        assertThat(tokens).containsOnly("ann").hasSizeLessThan(2 * 60);
    }

    @Test
    void shortReadsDoNotOvertakeOneThatNeedsMostOfTheBudget() throws Exception {
        Client<?, ?> first = range(BUDGET / 5);
        Client<?, ?> large = range(BUDGET * 9 / 10);
        Client<?, ?> later = range(BUDGET / 20);
        first.end();
        assertThat(large.isServed()).isTrue();
        assertThat(later.isServed()).isFalse();
        large.end();
        assertThat(later.isServed()).isTrue();
    }

    @Test
    void aReadThatHasWaitedKeepsOnlyWhatItTakes() throws Exception {
        Client<?, ?> first = range(BUDGET * 9 / 10);
        range(100_000);
        first.end();
        assertThat(memory.takenFromPoolsBytes()).isBetween(100_000L, 101_000L);
    }

    @Test
    void aReadThatCanNeverFitIsRefusedAtOnce() throws Exception {
        assertThat(range(BUDGET + 1).refusals).hasSize(1);
        assertThat(tokens).hasSize(1);
    }

    @Test
    void aReadWhoseClientHasGoneIsNotSentAgain() throws Exception {
        Client<?, ?> first = range(BUDGET * 9 / 10);
        range(BUDGET / 2).end();
        first.end();
        assertThat(tokens).hasSize(2);
    }

    @Test
    void aWriteIsNeverSentAgain() throws Exception {
        Client<?, ?> first = range(BUDGET * 9 / 10);
        Client<?, ?> write =
                new Client<>(
                        KVGrpc.getDeleteRangeMethod(), DeleteRangeRequest.getDefaultInstance());
        first.end();
        assertThat(write.refusals).hasSize(1);
        assertThat(tokens).hasSize(2);
    }

    /** Opens a stream whose client takes one message, and asks for no more. */
    private Client<?, ?> paused() throws Exception {
        Client<?, ?> client =
                new Client<>(KVGrpc.getRangeStreamMethod(), RangeRequest.getDefaultInstance());
        streams.getLast().onNext(RangeStreamResponse.getDefaultInstance());
        wires.settle();
        return client;
    }

    @Test
    void aStreamOfAReadWaitsUntilThereIsMemoryForItsWindow() throws Exception {
        for (int i = 0; i < 4; i++) {
            paused();
        }
        assertThat(clients).map(client -> client.responses).containsExactly(1, 1, 1, 0);
        assertThat(windows.memory().takenFromPoolsBytes()).isEqualTo(3L * windows.windowBytes());

        clients.getFirst().end();
        streams.getLast().onNext(RangeStreamResponse.getDefaultInstance());
        wires.settle();

        assertThat(streams).hasSize(5);
        assertThat(clients.getLast().responses).isOne();
        assertThat(clients.getLast().refusals).isEmpty();
    }

    @Test
    void anEndlessStreamHoldsItsWindowOnlyWhileItsClientIsBehind() throws Exception {
        List<StreamObserver<LeaderResponse>> observers = new ArrayList<>();
        var elections =
                new ElectionGrpc.ElectionImplBase() {
                    @Override
                    public void observe(
                            LeaderRequest request, StreamObserver<LeaderResponse> proxy) {
                        observers.add(proxy);
                    }
                };
        wires.close();
        cluster =
                ClientInterceptors.intercept(
                        wires.cluster(elections),
                        new ResponseChargeInterceptor(/* hasNamespace= */ false, windows));
        for (int i = 0; i < 5; i++) {
            var _ =
                    new Client<>(
                            ElectionGrpc.getObserveMethod(), LeaderRequest.getDefaultInstance());
        }
        assertThat(windows.memory().chargedBytes(Use.READS)).isZero();

        observers.forEach(proxy -> proxy.onNext(LeaderResponse.getDefaultInstance()));
        wires.settle();
        assertThat(clients).map(client -> client.refusals.size()).containsExactly(0, 0, 0, 0, 1);

        clients.forEach(client -> client.call.request(1));
        assertThat(windows.memory().chargedBytes(Use.READS)).isZero();
    }

    @Test
    void aStreamWaitsForMemoryBeforeItsNextMessage() throws Exception {
        Client<?, ?> stream =
                new Client<>(KVGrpc.getRangeStreamMethod(), RangeRequest.getDefaultInstance());
        RangeResponse.Builder part = RangeResponse.newBuilder().addKvs(pair(BUDGET / 20));
        streams.getFirst().onNext(RangeStreamResponse.newBuilder().setRangeResponse(part).build());
        wires.settle();
        Client<?, ?> other = range(BUDGET * 9 / 10);
        stream.call.request(1);
        assertThat(memory.waitingCalls()).isOne();

        other.end();
        streams.getFirst().onNext(RangeStreamResponse.newBuilder().setRangeResponse(part).build());
        wires.settle();
        assertThat(stream.responses).isEqualTo(2);
        assertThat(stream.refusals).isEmpty();
        assertThat(streams).hasSize(1);
    }
}
