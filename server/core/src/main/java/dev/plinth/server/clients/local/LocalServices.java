package dev.plinth.server.clients.local;

import dev.plinth.server.clients.call.Client;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import org.jspecify.annotations.Nullable;

/**
 * Starts calls to a store's gRPC methods from within the process, without a connection.
 *
 * @param timer ends calls at their deadlines
 */
public record LocalServices(MethodTable methods, ScheduledExecutorService timer) {
    /**
     * Starts a call. Run this on {@code loop}.
     *
     * @param loop runs one task at a time, and never within another one
     */
    public LocalCall call(
            MethodDescriptor<?, ?> method,
            Headers headers,
            Client client,
            @Nullable Deadline deadline,
            Executor loop,
            LocalCall.Caller caller) {
        MethodTable.Entry entry = methods.find(method);
        if (entry == null) {
            entry =
                    new MethodTable.Entry(
                            method,
                            LocalServices::rejectUnknownMethod,
                            Meter.NONE,
                            /* messageBytesMax= */ Integer.MAX_VALUE);
        }
        LocalCall call = new LocalCall(entry, headers, client, deadline, loop, caller);
        call.start(timer);
        return call;
    }

    private static Call.Listener rejectUnknownMethod(Call call) {
        String name = call.method().getFullMethodName();
        call.close(Status.UNIMPLEMENTED.withDescription("Method not found: " + name));
        return Call.Listener.NONE;
    }
}
