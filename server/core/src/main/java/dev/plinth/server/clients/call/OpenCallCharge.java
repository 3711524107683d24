package dev.plinth.server.clients.call;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.budget.OpenCallMemory;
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
    static final long USUAL_BYTES = OpenCallMemory.USUAL_BYTES;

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

    private static final String LOGIN_METHOD = AuthGrpc.getAuthenticateMethod().getFullMethodName();

    private final CallQuota quota;
    private long chargedBytes;

    private OpenCallCharge(CallQuota quota) {
        this.quota = quota;
    }

    /**
     * Wraps a method so that its calls are charged, and are refused if the quota has no room. While
     * authentication is on, calls without a login get only a small part of it.
     *
     * @param method its handler must return a {@link RequestReader}, unless it ends the call at
     *     once
     * @param exempt recognizes the requests that are served even if the quota has no room; null if
     *     the method has none
     */
    public static ServedMethod wrap(
            ServedMethod method,
            CallQuota quota,
            Callers callers,
            @Nullable ExemptRequests exempt) {
        boolean isLogin = LOGIN_METHOD.equals(method.descriptor().getFullMethodName());
        Method charged = Method.of(method, exempt);
        Method chargedWithoutLogin = isLogin ? Method.of(method, _ -> true) : charged;
        CallQuota quotaWithoutLogin = quota.withoutLogin(isLogin);
        return new ServedMethod(
                method.descriptor(),
                call -> {
                    LoginCheck.Anonymous noLogin = LoginCheck.check(call, callers);
                    return noLogin == null
                            ? charged.start(call, quota, /* refusal= */ null)
                            : chargedWithoutLogin.start(call, quotaWithoutLogin, noLogin.refusal());
                });
    }

    /** A method whose calls are charged. */
    record Method(
            Call.Handler handler,
            boolean isRenewal,
            boolean isContender,
            @Nullable ExemptRequests exempt) {
        static Method of(ServedMethod method, @Nullable ExemptRequests exempt) {
            MethodDescriptor<?, ?> descriptor = method.descriptor();
            return new Method(
                    method.handler(),
                    RENEWAL_METHOD.equals(descriptor.getFullMethodName()),
                    CONTENDER_SERVICES.contains(String.valueOf(descriptor.getServiceName())),
                    exempt);
        }

        private long bytesAtStart(Call call) {
            return (isContender ? CONTENDER_BYTES : CALL_BYTES) + call.headers().estimatedBytes();
        }

        /**
         * Charges a call, and starts it.
         *
         * @param refusal the error if the quota has no room; null for the quota's own
         */
        Call.Listener start(Call call, CallQuota quota, @Nullable Status refusal) {
            OpenCallCharge charge = new OpenCallCharge(quota);
            try {
                charge.charge(bytesAtStart(call), isRenewal);
            } catch (RefusedException refused) {
                return startOverQuota(
                        call, quota, refusal == null ? ErrorMapping.status(refused) : refusal);
            }
            if (quota.isBounded() && (isRenewal || isContender)) {
                // The charge for these calls does not cover a queue of unread responses, so allow
                // only a short one.
                var _ = call.keepQueueShort();
            }
            Call.Listener listener = startCharged(call, handler, charge);
            if (isContender && listener instanceof RequestReader reader) {
                reader.chargeCopiesWith(length -> charge.tryChargeCopies(reader, length));
            }
            return listener;
        }

        /** Refuses a call for which the quota has no room, unless its request is exempt. */
        Call.Listener startOverQuota(Call call, CallQuota quota, Status refusal) {
            if (exempt != null) {
                return new OverQuotaCall(call, handler, exempt, quota.reservedCapacity(), refusal)
                        .start(bytesAtStart(call));
            }
            call.close(refusal);
            return Call.Listener.NONE;
        }
    }

    /** Starts a call that is charged already, and runs {@code release} once when it is over. */
    static Call.Listener startCharged(Call call, Call.Handler handler, Runnable release) {
        Call.Listener listener;
        try {
            listener = handler.start(call);
        } catch (RuntimeException | Error fault) {
            // No permit will release the charge, so release it here.
            release.run();
            throw fault;
        }
        if (!(listener instanceof RequestReader reader)) {
            Check.that(listener.equals(Call.Listener.NONE), "a call has no permit");
            return new RefusedCallListener(release);
        }
        reader.permit().holdOpenCallCharge(release);
        return reader;
    }

    private void charge(long bytes, boolean isRenewal) throws RefusedException {
        quota.charge(bytes, isRenewal);
        chargedBytes += bytes;
    }

    private boolean tryChargeCopies(RequestReader reader, int requestBytes) {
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
    private record RefusedCallListener(Runnable release) implements Call.Listener {
        @Override
        public void onMessage(byte[] array, int offset, int length) {}

        @Override
        public void onEnded() {
            release.run();
        }
    }
}
