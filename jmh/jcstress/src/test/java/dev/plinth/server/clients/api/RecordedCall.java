package dev.plinth.server.clients.api;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.SlowCalls;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.rpc.Headers;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.lang.reflect.Proxy;
import java.util.concurrent.Executor;

/** A call whose client accepts everything and counts what it received. Not thread-safe. */
public final class RecordedCall extends Call {
    /** Calls only ask the member for numbers, such as those in the header of a response. */
    public static final LocalMember MEMBER = returningOnes(LocalMember.class);

    /** It stands still, so no call is slow enough for the log. */
    private static final Clock CLOCK = returningOnes(Clock.class);

    public int messages;
    public int ends;

    public RecordedCall() {
        super(KVGrpc.getPutMethod(), Headers.NONE, Client.local(new Origin("", 0, ""), null));
    }

    private static <T> T returningOnes(Class<T> type) {
        Class<?>[] types = {type};
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), types, (_, _, _) -> 1L));
    }

    /** The call as a method gets it. It never reaches the log. */
    @SuppressWarnings("NullAway")
    public UnaryCall unary(MemoryBudget memory) {
        SlowCalls slowCalls = new SlowCalls(CLOCK, Long.MAX_VALUE, new Metrics(), null);
        CallObservers observers = new CallObservers(_ -> "", null);
        UnaryCall.Shared shared = new UnaryCall.Shared(MEMBER, slowCalls, observers, memory);
        return new UnaryCall(this, shared, null) {
            @Override
            protected void run() {}
        };
    }

    @Override
    public Executor loop() {
        return Runnable::run;
    }

    @Override
    public void request(int count) {}

    @Override
    public void sendMessage(EncodableMessage message) {
        messages++;
    }

    @Override
    public void close(Status status) {
        ends++;
    }

    @Override
    public boolean isReady() {
        return true;
    }

    @Override
    public boolean isCancelled() {
        return false;
    }

    @Override
    public long nanosLeft() {
        return Long.MAX_VALUE;
    }
}
