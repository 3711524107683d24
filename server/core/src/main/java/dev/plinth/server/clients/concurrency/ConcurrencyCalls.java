package dev.plinth.server.clients.concurrency;

import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.util.Objects;

/** Runs the calls of the lock and election services and handles their errors. */
final class ConcurrencyCalls {
    private ConcurrencyCalls() {}

    /** Computes the response. May block as long as necessary. */
    interface Action<R> {
        R run(Contenders contenders) throws StatusException, InterruptedException;
    }

    /** Cleans up after a call that has ended. */
    interface Cleanup {
        void run() throws StatusException;
    }

    /** The work of a call, from its request to its last response. */
    interface Body {
        void run() throws StatusException, InterruptedException;
    }

    /** Runs the action for the caller and sends its result. */
    static <R> void respond(Channel own, StreamObserver<R> observer, Action<R> action) {
        end(
                observer,
                () -> {
                    R response = action.run(onBehalfOfCaller(own));
                    observer.onNext(response);
                    observer.onCompleted();
                });
    }

    /** Runs the body. If it fails, ends the call with the reason. */
    static void end(StreamObserver<?> observer, Body body) {
        try {
            body.run();
        } catch (StatusException | StatusRuntimeException e) {
            observer.onError(refusal(Status.fromThrowable(e)));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            observer.onError(Status.CANCELLED.asRuntimeException());
        }
    }

    /** This member's own services, called with the credentials of the current call. */
    static Contenders onBehalfOfCaller(Channel own) {
        return new Contenders(
                ClientInterceptors.intercept(
                        own, MetadataUtils.newAttachHeadersInterceptor(CallerHeaders.current())));
    }

    /**
     * Withdraws the key of a caller that has disconnected. The caller's context is cancelled, so
     * this uses a new one. It does not matter if the withdrawal fails, because the lease will
     * eventually delete the key.
     */
    static void withdraw(Cleanup cleanup) {
        Context.ROOT.run(() -> {
            try {
                cleanup.run();
            } catch (StatusException | StatusRuntimeException _) {
                // The key will be deleted with its lease.
            }
        });
    }

    static StatusException unknown(String text) {
        return Status.UNKNOWN.withDescription(text).asException();
    }

    /** Whether the caller of the current call has cancelled it or its deadline has passed. */
    static boolean isCallerGone() {
        return Context.current().isCancelled();
    }

    /** As in etcd, callers get the text of an error but not its code. */
    private static StatusRuntimeException refusal(Status status) {
        if (isCallerGone()) {
            return Status.CANCELLED.withDescription("context canceled").asRuntimeException();
        }
        return Status.UNKNOWN
                .withDescription(Objects.requireNonNullElse(status.getDescription(), ""))
                .asRuntimeException();
    }
}
