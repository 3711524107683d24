package dev.plinth.server.clients.api;

import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.shared.observe.Metrics;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.call.SlowCalls;
import java.util.concurrent.Executor;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.rpc.Call;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.rpc.Headers;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.server.clients.encoding.EncodedResponse;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;

/** A call whose client accepts everything and counts what it received. Not thread-safe. */
public final class RecordedCall extends Call {
public int messages;
public int ends;

public RecordedCall() { super(KVGrpc.getPutMethod(), Headers.NONE, Client.local(new Origin("", 0, ""), null)); }

/** The call as a method gets it. It never reaches the member or the log. */
@SuppressWarnings("NullAway")
public UnaryCall unary(MemoryBudget memory) {
    SlowCalls slowCalls = new SlowCalls(new SystemClock(), Long.MAX_VALUE, new Metrics(), null);
    return new UnaryCall(this, new UnaryCall.Shared(null, slowCalls, new CallObservers(_ -> "", null), memory), null) {
        @Override
        protected void run() {}
    };
}

@Override
public Executor loop() { return Runnable::run; }

@Override
public void request(int messages) {}

@Override
public void sendMessage(EncodableMessage message) {messages++;}

@Override
public void close(Status status) {ends++;}

@Override
public boolean isReady() { return true; }

@Override
public boolean isCancelled() { return false; }

@Override
public long nanosLeft() { return Long.MAX_VALUE; }
}
