package dev.plinth.server.clients.call;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.budget.TenantMemory;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.health.v1.HealthGrpc;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A tenant's call, which counts while it is open. The limit of streams holds for each connection,
 * so a few connections could fill the heap. For the call's loop.
 */
public final class ChargedCall implements Call.Listener {
    private static final long CALL_BYTES = 6 << 10;

    /** A contender also has a thread, and calls of its own. */
    private static final long CONTENDER_BYTES = 24 << 10;

    /** It keeps its name in its request, in its key, and in those calls. */
    private static final long CONTENDER_COPIES = 8;

    private static final Set<String> CONTENDERS =
            Set.of(LockGrpc.SERVICE_NAME, ElectionGrpc.SERVICE_NAME);

    private static final Set<String> VITAL =
            Set.of(
                    LeaseGrpc.getLeaseKeepAliveMethod().getFullMethodName(),
                    KVGrpc.getCompactMethod().getFullMethodName(),
                    HealthGrpc.getCheckMethod().getFullMethodName());

    private final Call call;
    private final TenantMemory memory;
    private final boolean isContender;
    private Call.Listener inner = Call.Listener.NONE;
    private long heldBytes;

    private ChargedCall(Call call, TenantMemory memory, boolean isContender) {
        this.call = call;
        this.memory = memory;
        this.isContender = isContender;
    }

    /** The same method, which refuses the calls for which its keyspace has no room. */
    public static ServedMethod around(ServedMethod method, TenantMemory memory) {
        MethodDescriptor<?, ?> descriptor = method.descriptor();
        boolean isVital = VITAL.contains(descriptor.getFullMethodName());
        boolean isContender = CONTENDERS.contains(String.valueOf(descriptor.getServiceName()));
        return new ServedMethod(
                descriptor,
                call ->
                        new ChargedCall(call, memory, isContender)
                                .start(method.handler(), isVital));
    }

    private Call.Listener start(Call.Handler handler, boolean isVital) {
        if (charge(
                (isContender ? CONTENDER_BYTES : CALL_BYTES) + call.headers().bytes(), isVital)) {
            try {
                inner = handler.start(call);
            } catch (RuntimeException | Error fault) {
                ended();
                throw fault;
            }
        }
        return this;
    }

    private boolean charge(long bytes, boolean isVital) {
        try {
            memory.chargeCall(bytes, isVital);
            heldBytes += bytes;
            return true;
        } catch (RefusedException refused) {
            call.close(ErrorMapping.status(refused));
            return false;
        }
    }

    @Override
    public Call.Memory announced(int length, @Nullable LongSupplier connectionBytes) {
        return inner.announced(length, connectionBytes);
    }

    @Override
    public void arrived(int bytes) {
        inner.arrived(bytes);
    }

    @Override
    public byte[] arrayFor(int length) {
        return inner.arrayFor(length);
    }

    @Override
    public int offsetFor(int length) {
        return inner.offsetFor(length);
    }

    @Override
    public void message(byte[] array, int offset, int length) {
        if (!isContender || charge(CONTENDER_COPIES * length, /* isVital= */ false)) {
            inner.message(array, offset, length);
        }
    }

    @Override
    public void halfClosed() {
        inner.halfClosed();
    }

    @Override
    public void ready() {
        inner.ready();
    }

    @Override
    public void ended() {
        memory.releaseCall(heldBytes);
        heldBytes = 0;
        inner.ended();
    }
}
