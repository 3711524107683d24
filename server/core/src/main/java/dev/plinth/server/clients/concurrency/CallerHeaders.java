package dev.plinth.server.clients.concurrency;

import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.call.CertificateUser;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.util.List;

/** Stores the caller's credentials, so that requests made for the caller can include them. */
final class CallerHeaders implements ServerInterceptor {
    private static final Context.Key<Metadata> HEADERS = Context.key("caller-headers");
    private static final List<Metadata.Key<String>> FORWARDED =
            List.of(key("token"), key("authorization"), key("hasleader"));

    private static Metadata.Key<String> key(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }

    static Metadata current() {
        Metadata headers = HEADERS.get();
        return headers == null ? new Metadata() : headers;
    }

    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        Metadata forwarded = new Metadata();
        for (Metadata.Key<String> key : FORWARDED) {
            String value = headers.get(key);
            if (value != null) {
                forwarded.put(key, value);
            }
        }
        CertificateUser.copy(headers, forwarded);
        Origin.of(call, headers).addTo(forwarded);
        Context context = Context.current().withValue(HEADERS, forwarded);
        return Contexts.interceptCall(context, call, headers, next);
    }
}
