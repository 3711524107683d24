package dev.plinth.proxy;

import dev.plinth.server.rpc.Headers;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.util.List;
import java.util.Objects;

/**
 * Identifies the client that makes a call to the gRPC proxy. Every call to the cluster on behalf of
 * this client carries the same identity.
 *
 * @param token the user's token; may be empty
 * @param requiresLeader whether a stream ends when the member loses its leader
 */
record ClientIdentity(String token, boolean requiresLeader) {
    private static final ClientIdentity NOBODY =
            new ClientIdentity(/* token= */ "", /* requiresLeader= */ false);
    private static final Context.Key<ClientIdentity> KEY = Context.keyWithDefault("caller", NOBODY);
    private static final Metadata.Key<String> TOKEN =
            Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);
    private static final Metadata.Key<String> HAS_LEADER =
            Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER);

    /**
     * Converts the headers that {@link Incoming} reads to gRPC's metadata, and drops all others.
     */
    static Metadata metadata(Headers headers) {
        Metadata metadata = new Metadata();
        for (Metadata.Key<String> key : List.of(TOKEN, HAS_LEADER)) {
            String value = headers.get(key.name());
            if (value != null) {
                metadata.put(key, value);
            }
        }
        return metadata;
    }

    /** Returns the identity of the client whose call this thread is handling. */
    static ClientIdentity current() {
        return KEY.get();
    }

    /**
     * Returns a context for a call to the cluster with this identity. Several clients may share
     * such a call, so it must not be cancelled together with the current client's call.
     */
    Context newContext() {
        return Context.ROOT.withValue(KEY, this);
    }

    /** Creates a call to the cluster in a {@link #newContext}. */
    <Q, A> ClientCall<Q, A> newCall(
            Channel cluster, MethodDescriptor<Q, A> method, CallOptions options) {
        Context independent = newContext();
        Context previous = independent.attach();
        try {
            return cluster.newCall(method, options);
        } finally {
            independent.detach(previous);
        }
    }

    /** Reads the caller from the headers of a client's call. */
    static final class Incoming implements ServerInterceptor {
        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            ClientIdentity caller =
                    new ClientIdentity(
                            Objects.requireNonNullElse(headers.get(TOKEN), ""),
                            "true".equals(headers.get(HAS_LEADER)));
            return Contexts.interceptCall(
                    Context.current().withValue(KEY, caller), call, headers, next);
        }
    }

    /** Adds the caller to the headers of a call to the cluster. */
    static final class Outgoing implements ClientInterceptor {
        @Override
        public <Q, A> ClientCall<Q, A> interceptCall(
                MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
            ClientIdentity caller = current();
            return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                @Override
                public void start(Listener<A> listener, Metadata headers) {
                    if (!caller.token().isEmpty()) {
                        headers.put(TOKEN, caller.token());
                    }
                    if (caller.requiresLeader()) {
                        headers.put(HAS_LEADER, "true");
                    }
                    super.start(listener, headers);
                }
            };
        }
    }
}
