package dev.plinth.server.clients.call;

import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A call that counts against a {@link CallQuota} while it is open or pinned. For the call's loop.
 */
public final class ChargedCall implements Call.Listener {
    private static final long CALL_BYTES = 6 << 10;

    /** What a put takes, with its headers. */
    static final long USUAL_BYTES = CALL_BYTES + 512;

    /** A contender also has a thread, and calls of its own. */
    private static final long CONTENDER_BYTES = 24 << 10;

    /** It keeps its name in its request, in its key, and in those calls. */
    private static final long CONTENDER_COPIES = 8;

    private static final Set<String> CONTENDERS =
            Set.of(LockGrpc.SERVICE_NAME, ElectionGrpc.SERVICE_NAME);

    private static final String RENEWAL = LeaseGrpc.getLeaseKeepAliveMethod().getFullMethodName();

    private final Call call;
    private final CallQuota quota;
    private final boolean isContender;
    private Call.Listener inner = Call.Listener.NONE;
    private long heldBytes;

    private ChargedCall(Call call, CallQuota quota, boolean isContender) {
        this.call = call;
        this.quota = quota;
        this.isContender = isContender;
    }

    /**
     * The same method, which refuses the calls for which the quota has no room.
     *
     * @param exempt the requests that get through even then; null if it has none
     */
    public static ServedMethod around(
            ServedMethod method, CallQuota quota, @Nullable ExemptRequests exempt) {
        MethodDescriptor<?, ?> descriptor = method.descriptor();
        boolean isRenewal = RENEWAL.equals(descriptor.getFullMethodName());
        boolean isContender = CONTENDERS.contains(String.valueOf(descriptor.getServiceName()));
        return new ServedMethod(
                descriptor,
                call ->
                        new ChargedCall(call, quota, isContender)
                                .start(method.handler(), isRenewal, exempt));
    }

    /** The method's own listener, which this class may have wrapped. */
    public static Call.Listener unwrap(Call.Listener listener) {
        return listener instanceof ChargedCall charged ? charged.inner : listener;
    }

    private Call.Listener start(
            Call.Handler handler, boolean isRenewal, @Nullable ExemptRequests exempt) {
        long bytes = (isContender ? CONTENDER_BYTES : CALL_BYTES) + call.headers().bytes();
        Status refusal = charge(bytes, isRenewal);
        if (refusal != null && exempt != null) {
            return new SpareCall(call, handler, exempt, quota.reservedCapacity(), refusal)
                    .start(bytes);
        }
        if (passes(refusal)) {
            if (isRenewal || isContender) {
                // Their charge has no room for responses that the client does not read.
                var _ = call.keepQueueShort();
            }
            try {
                inner = handler.start(call);
            } catch (RuntimeException | Error fault) {
                ended();
                throw fault;
            }
            if (inner instanceof Receiver receiver) {
                receiver.limitAsTenant();
            }
        }
        return this;
    }

    /** Returns the refusal if there is no room. */
    private @Nullable Status charge(long bytes, boolean isExempt) {
        try {
            quota.charge(bytes, isExempt);
            heldBytes += bytes;
            return null;
        } catch (RefusedException refused) {
            return ErrorMapping.status(refused);
        }
    }

    private boolean passes(@Nullable Status refusal) {
        if (refusal != null) {
            call.close(refusal);
        }
        return refusal == null;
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
        if (!isContender || passes(charge(CONTENDER_COPIES * length, /* isExempt= */ false))) {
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
    public void draining() {
        inner.draining();
    }

    @Override
    public void ended() {
        long bytes = heldBytes;
        heldBytes = 0;
        try {
            inner.ended();
        } finally {
            if (bytes > 0 && inner instanceof PinnedCall pinned && pinned.isPinned()) {
                pinned.whenDropped(() -> quota.release(bytes));
            } else {
                quota.release(bytes);
            }
        }
    }
}
