package dev.plinth.server.clients.call;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.OpenCallMemory;
import dev.plinth.server.clients.budget.OpenCallMemory.Kind;
import dev.plinth.server.clients.budget.ReservedCapacity;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.health.v1.HealthGrpc;
import org.jspecify.annotations.Nullable;

/**
 * Starts the calls of one method of the main store, or of the proxy, and charges each to the {@link
 * OpenCallMemory} as the {@link Kind} of call that it is. A usual unary call allocates nothing
 * here. Calls without a login are told apart only while many calls are open.
 */
public final class MainStoreCalls implements Call.Handler {
    /** {@link OpenCallMemory#USUAL_BYTES} covers headers up to this size. */
    private static final int USUAL_HEADER_BYTES_MAX = 2 << 10;

    /** A call with longer headers is {@link Kind#LARGE}. */
    private static final int MEDIUM_HEADER_BYTES_MAX = 8 << 10;

    private final Call.Handler handler;
    private final OpenCallCharge.Method charged;
    private final OpenCallMemory memory;
    private final @Nullable Callers callers;
    private final boolean isUnary;
    private final CallQuota ordinary;
    private final CallQuota large;
    private final CallQuota anonymous;

    private MainStoreCalls(
            ServedMethod method,
            OpenCallMemory memory,
            @Nullable Callers callers,
            @Nullable ExemptRequests exempt) {
        MethodDescriptor<?, ?> descriptor = method.descriptor();
        boolean isLogin = isSame(descriptor, AuthGrpc.getAuthenticateMethod());
        boolean isAlwaysExempt = isLogin || isSame(descriptor, HealthGrpc.getCheckMethod());
        this.handler = method.handler();
        this.charged = OpenCallCharge.Method.of(method, isAlwaysExempt ? _ -> true : exempt);
        this.memory = memory;
        this.callers = callers;
        this.isUnary =
                descriptor.getType() == MethodDescriptor.MethodType.UNARY && !charged.isContender();
        // Logins have a capacity of their own, because they are slow and anybody can send them.
        ReservedCapacity reserved = isLogin ? memory.forLogins() : memory.forHealthChecks();
        this.ordinary =
                new KindQuota(
                        memory,
                        isUnary || charged.isRenewal() ? Kind.UNARY : Kind.STREAM,
                        reserved);
        this.large = new KindQuota(memory, Kind.LARGE, reserved);
        this.anonymous = new KindQuota(memory, Kind.ANONYMOUS, reserved);
    }

    /**
     * Wraps a method like {@link OpenCallCharge#wrap}. Logins and gRPC's health checks are exempt
     * too.
     *
     * @param callers null if the users are not known, as in the proxy
     */
    public static ServedMethod wrap(
            ServedMethod method,
            MemoryBudget memory,
            @Nullable Callers callers,
            @Nullable ExemptRequests exempt) {
        if (memory.isBounded()) {
            return new ServedMethod(
                    method.descriptor(),
                    new MainStoreCalls(method, memory.openCalls(), callers, exempt));
        }
        // The router of keyspaces closes connections that are not admitted, even without a budget.
        return new ServedMethod(
                method.descriptor(),
                call -> {
                    if (LoginCheck.isNewConnection(call)) {
                        var _ = LoginCheck.check(call, callers);
                    }
                    return method.handler().start(call);
                });
    }

    private static boolean isSame(MethodDescriptor<?, ?> one, MethodDescriptor<?, ?> other) {
        return one.getFullMethodName().equals(other.getFullMethodName());
    }

    @Override
    public Call.Listener start(Call call) {
        boolean isCrowded = memory.isCrowded();
        if (isCrowded || LoginCheck.isNewConnection(call)) {
            LoginCheck.Anonymous noLogin = LoginCheck.check(call, callers);
            if (noLogin != null && isCrowded) {
                return charged.start(call, anonymous, noLogin.refusal());
            }
        }
        int headerBytes = call.headers().estimatedBytes();
        if (isUnary && headerBytes <= USUAL_HEADER_BYTES_MAX) {
            Runnable release;
            try {
                release = memory.chargeUsual();
            } catch (RefusedException refused) {
                return charged.startOverQuota(call, ordinary, ErrorMapping.status(refused));
            }
            return OpenCallCharge.startCharged(call, handler, release);
        }
        return charged.start(
                call,
                headerBytes > MEDIUM_HEADER_BYTES_MAX ? large : ordinary,
                /* refusal= */ null);
    }

    private record KindQuota(OpenCallMemory memory, Kind kind, ReservedCapacity reservedCapacity)
            implements CallQuota {
        @Override
        public void charge(long bytes, boolean isExempt) throws RefusedException {
            memory.charge(kind, bytes);
        }

        @Override
        public void release(long bytes) {
            memory.release(kind, bytes);
        }
    }
}
