package dev.plinth.server.clients.concurrency;

import com.google.protobuf.Message;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.call.SingleRequest;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.observability.Log;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;

/**
 * Binds the methods of etcd's gRPC services {@code Lock} and {@code Election} to {@link
 * LockService} and {@link ElectionService}. Each call runs on a thread that may block.
 *
 * @param localServices the member's key-value, watch and lease services, which locks and elections
 *     call
 * @param background runs the calls, which wait for a long time
 * @param quota the store's memory limit for open calls. The keys and values that these calls keep
 *     in memory count against it
 */
public record ConcurrencyServices(
        LocalServices localServices,
        Executor background,
        MemoryBudget memory,
        CallQuota quota,
        Log log) {
    /** Computes the response. May block as long as necessary. */
    private interface Unary<Q, R> {
        R run(Q request, ContenderStore contenders) throws StatusException, InterruptedException;
    }

    /** The work of a call, from its request to its last response. */
    private interface CallHandler<Q> {
        void run(Q request, ContenderStore contenders, SingleRequest receiver)
                throws StatusException, InterruptedException;
    }

    public List<ServedMethod> methods() {
        return List.of(
                unary(LockGrpc.getLockMethod(), LockService::lock),
                unary(LockGrpc.getUnlockMethod(), LockService::unlock),
                unary(ElectionGrpc.getCampaignMethod(), ElectionService::campaign),
                unary(ElectionGrpc.getProclaimMethod(), ElectionService::proclaim),
                unary(ElectionGrpc.getLeaderMethod(), ElectionService::leader),
                unary(ElectionGrpc.getResignMethod(), ElectionService::resign),
                bind(ElectionGrpc.getObserveMethod(), ElectionService::observe));
    }

    private <Q extends Message, R extends Message> ServedMethod unary(
            MethodDescriptor<Q, R> method, Unary<Q, R> action) {
        return bind(
                method,
                (request, contenders, receiver) ->
                        receiver.call()
                                .respond(EncodedResponse.of(action.run(request, contenders))));
    }

    private <Q extends Message> ServedMethod bind(
            MethodDescriptor<Q, ?> method, CallHandler<Q> handler) {
        return new ServedMethod(
                method,
                new SimpleHandler<>(
                        memory,
                        log,
                        background,
                        RequestDecoder.of(method),
                        (request, receiver) -> run(handler, request, receiver)));
    }

    private <Q> void run(CallHandler<Q> handler, Q request, SingleRequest receiver) {
        ContenderStore contenders =
                new ContenderStore(new OwnCalls(localServices, receiver, quota));
        try {
            handler.run(request, contenders, receiver);
        } catch (StatusException | StatusRuntimeException e) {
            receiver.fail(
                    contenders.isCallerGone()
                            ? Status.CANCELLED.withDescription("context canceled")
                            : statusForCaller(Status.fromThrowable(e)));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            receiver.fail(Status.CANCELLED);
        }
    }

    /**
     * As in etcd, callers get the text of an error but not its code. A call that is sent away keeps
     * both, so that its client repeats it.
     */
    private static Status statusForCaller(Status inner) {
        String text = Objects.requireNonNullElse(inner.getDescription(), "");
        return ErrorMapping.isSentAway(inner) ? inner : Status.UNKNOWN.withDescription(text);
    }
}
