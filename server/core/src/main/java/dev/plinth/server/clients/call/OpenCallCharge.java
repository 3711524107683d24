package dev.plinth.server.clients.call;

import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Check;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Charges the estimated memory of one open call to its store's {@link CallQuota}. The call is
 * charged before its method starts. Its {@link Permit} releases the charge by calling {@link #run},
 * on any thread. All else runs on the call's event loop.
 */
public final class OpenCallCharge implements Runnable {
    /** The charge for a call without its headers. */
    private static final long CALL_BYTES = 6 << 10;

    /** The charge for a usual call, such as a put, with its headers. */
    static final long USUAL_BYTES = CALL_BYTES + 512;

    /**
     * The charge for a contender, which is a call of the lock or election service. It also has a
     * thread, and makes calls of its own.
     */
    private static final long CONTENDER_BYTES = 24 << 10;

    /**
     * A contender is also charged this many times the size of its request. The lock's name is
     * copied from the request into the contender's key, and into the calls that the contender
     * makes.
     */
    private static final long CONTENDER_COPIES = 8;

    private static final Set<String> CONTENDER_SERVICES =
            Set.of(LockGrpc.SERVICE_NAME, ElectionGrpc.SERVICE_NAME);

    /**
     * The method that renews leases. Its calls may exceed the usual limit, so that leases do not
     * expire.
     */
    private static final String RENEWAL_METHOD =
            LeaseGrpc.getLeaseKeepAliveMethod().getFullMethodName();

    /** Headers up to this size are free in a store that does not limit its open calls. */
    private static final int USUAL_HEADER_BYTES_MAX = 8 << 10;

    private final Call call;
    private final CallQuota quota;

    /** Whether what each usual call takes is charged too, and not only what is large. */
    private final boolean chargesUsualSizes;

    private long chargedBytes;

    private OpenCallCharge(Call call, CallQuota quota, boolean chargesUsualSizes) {
        this.chargesUsualSizes = chargesUsualSizes;
        this.call = call;
        this.quota = quota;
    }

    /**
     * Wraps a method so that its calls are charged, and are refused if the quota has no room.
     *
     * @param method its handler must return a {@link RequestReader}, unless it ends the call at
     *     once
     * @param exempt recognizes the requests that are served even if the quota has no room; null if
     *     the method has none
     */
    public static ServedMethod wrap(
            ServedMethod method, CallQuota quota, @Nullable ExemptRequests exempt) {
        MethodDescriptor<?, ?> descriptor = method.descriptor();
        boolean isRenewal = RENEWAL_METHOD.equals(descriptor.getFullMethodName());
        boolean isContender =
                CONTENDER_SERVICES.contains(String.valueOf(descriptor.getServiceName()));
        return new ServedMethod(
                descriptor,
                call ->
                        new OpenCallCharge(call, quota, /* chargesUsualSizes= */ true)
                                .start(method.handler(), isRenewal, isContender, exempt));
    }

    /**
     * Wraps a method like {@link #wrap}, but charges only long headers, and the copies of a
     * contender's long request. Other calls are never refused, and cost one comparison.
     */
    public static ServedMethod wrapLarge(ServedMethod method, CallQuota quota) {
        boolean isContender =
                CONTENDER_SERVICES.contains(String.valueOf(method.descriptor().getServiceName()));
        Call.Handler handler = method.handler();
        return new ServedMethod(
                method.descriptor(),
                call ->
                        isContender || call.headers().estimatedBytes() > USUAL_HEADER_BYTES_MAX
                                ? new OpenCallCharge(call, quota, /* chargesUsualSizes= */ false)
                                        .start(
                                                handler,
                                                /* isRenewal= */ false,
                                                isContender,
                                                /* exempt= */ null)
                                : handler.start(call));
    }

    private long bytesAtStart(boolean isContender) {
        int headerBytes = call.headers().estimatedBytes();
        if (chargesUsualSizes) {
            return (isContender ? CONTENDER_BYTES : CALL_BYTES) + headerBytes;
        }
        return headerBytes > USUAL_HEADER_BYTES_MAX ? headerBytes : 0;
    }

    private Call.Listener start(
            Call.Handler handler,
            boolean isRenewal,
            boolean isContender,
            @Nullable ExemptRequests exempt) {
        long bytes = bytesAtStart(isContender);
        try {
            charge(bytes, isRenewal);
        } catch (RefusedException refused) {
            Status refusal = ErrorMapping.status(refused);
            if (exempt != null) {
                return new OverQuotaCall(call, handler, exempt, quota.reservedCapacity(), refusal)
                        .start(bytes);
            }
            call.close(refusal);
            return Call.Listener.NONE;
        }
        if (chargesUsualSizes && (isRenewal || isContender)) {
            // The charge for these calls does not cover a queue of unread responses, so allow only
            // a short one.
            var _ = call.keepQueueShort();
        }
        Call.Listener listener;
        try {
            listener = handler.start(call);
        } catch (RuntimeException | Error fault) {
            // No permit will release the charge, so release it here.
            run();
            throw fault;
        }
        if (!(listener instanceof RequestReader reader)) {
            Check.that(listener.equals(Call.Listener.NONE), "a call has no permit");
            return new RefusedCallListener();
        }
        reader.permit().holdOpenCallCharge(this);
        if (isContender) {
            reader.chargeCopiesWith(length -> tryChargeCopies(reader, length));
        }
        return reader;
    }

    private void charge(long bytes, boolean isRenewal) throws RefusedException {
        quota.charge(bytes, isRenewal);
        chargedBytes += bytes;
    }

    private boolean tryChargeCopies(RequestReader reader, int requestBytes) {
        if (!chargesUsualSizes && requestBytes <= RequestReader.UNCHARGED_BYTES_MAX) {
            return true;
        }
        try {
            charge(CONTENDER_COPIES * requestBytes, /* isRenewal= */ false);
            return true;
        } catch (RefusedException refused) {
            reader.fail(ErrorMapping.status(refused));
            return false;
        }
    }

    /** Releases the charge. */
    @Override
    public void run() {
        quota.release(chargedBytes);
        chargedBytes = 0;
    }

    /**
     * The listener of a call that its method has refused at the start. It releases the charge when
     * the call has ended.
     */
    private final class RefusedCallListener implements Call.Listener {
        @Override
        public void onMessage(byte[] array, int offset, int length) {}

        @Override
        public void onEnded() {
            run();
        }
    }
}
