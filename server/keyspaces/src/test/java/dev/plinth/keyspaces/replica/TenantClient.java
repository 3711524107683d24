package dev.plinth.keyspaces.replica;

import com.google.protobuf.MessageLite;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/** Calls the services of a replica without a socket. The test's thread is the event loop. */
final class TenantClient {
    private final LocalServices services;
    private final MemoryQuota calls;
    private final Client client = Client.local(new Origin("", 0, ""), null);
    private final BlockingQueue<Runnable> events = new LinkedBlockingQueue<>();

    TenantClient(Replica replica) {
        Services all = new Services(replica.services(), false, replica.extensionCalls());
        calls = replica.services().memory().quotas().of(Kind.CALLS);
        services =
                new LocalServices(
                        new MethodTable(all.methods(_ -> Meter.NONE), _ -> Meter.NONE, 2 << 20),
                        replica.services().threads().timer());
    }

    Status call(MethodDescriptor<?, ?> method, MessageLite request) throws InterruptedException {
        return send(method, request).await();
    }

    Open send(MethodDescriptor<?, ?> method, MessageLite request) {
        Open open = open(method);
        open.call.sendRequest(request);
        open.call.halfClose();
        return open;
    }

    /** Waits until no call is charged. A cancelled one is, until a pool has cleared up after it. */
    void awaitRelease() {
        while (calls.usedBytes() > 0) {
            Thread.onSpinWait();
        }
    }

    Open open(MethodDescriptor<?, ?> method) {
        return new Open(method);
    }

    final class Open implements LocalCall.Caller {
        final LocalCall call;
        private @Nullable Status end;
        private int responses;

        Open(MethodDescriptor<?, ?> method) {
            call = services.call(method, Headers.of(List.of()), client, null, events::add, this);
        }

        /** Null while the call goes on. */
        @Nullable Status end() {
            for (Runnable event = events.poll(); event != null; event = events.poll()) {
                event.run();
            }
            return end;
        }

        Status await() throws InterruptedException {
            while (end == null) {
                events.take().run();
            }
            return end;
        }

        /** Sends a request on a stream, and waits for a response. */
        void exchange(MessageLite request) throws InterruptedException {
            int before = responses;
            call.sendRequest(request);
            while (responses == before) {
                events.take().run();
            }
        }

        @Override
        public void response(EncodedResponse response) {
            responses++;
            response.release();
        }

        @Override
        public void closed(Status status) {
            end = status;
        }
    }
}
