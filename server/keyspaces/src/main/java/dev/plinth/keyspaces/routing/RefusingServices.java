package dev.plinth.keyspaces.routing;

import dev.plinth.server.clients.http.DispatchedHttp;
import dev.plinth.server.clients.http.Exchange;
import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.listener.Destination;
import dev.plinth.server.clients.serving.StoreServices;
import dev.plinth.server.clients.status.HttpRoute;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.tls.RemoteIdentity;
import io.grpc.Status;
import io.grpc.health.v1.HealthGrpc;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Responds to each request of a refused connection with the reason. */
final class RefusingServices implements DispatchedHttp {
    /** A health check has one short field. */
    private static final int MESSAGE_BYTES_MAX = 1 << 10;

    private final Status status;
    private final @Nullable StatusEndpoints probes;
    private final Runnable reportRefusal;

    private RefusingServices(
            Status status, @Nullable StatusEndpoints probes, Runnable reportRefusal) {
        this.status = status;
        this.probes = probes;
        this.reportRefusal = reportRefusal;
    }

    /**
     * Returns the services for a refused connection. A client whose certificate is merely not
     * listed for the main store may still call the health checks. The reason: the main store closes
     * to unlisted clients as soon as the first keyspace gets a client name. An orchestrator's
     * health checks would then fail, and it would restart all members.
     *
     * @param main the main store's services; null while it is not served. A gRPC client then gets
     *     no error, and only sees its connection end
     * @param reportRefusal logs and counts the refusal. It runs at least once, unless the client
     *     only calls health checks
     */
    static Destination of(
            ClientInfo clientInfo,
            Refusal why,
            @Nullable StoreServices main,
            Runnable reportRefusal) {
        Status status = why.status(clientInfo);
        boolean mayProbe = why == Refusal.NOT_LISTED_FOR_MAIN;
        if (!mayProbe) {
            reportRefusal.run();
        }
        if (main == null || why.mayOtherMemberServe()) {
            // Offer no gRPC methods, so that a gRPC client's connection is closed.
            return new Destination(
                    null, new RefusingServices(status, /* probes= */ null, reportRefusal));
        }
        Call.Handler refusal =
                call -> {
                    reportRefusal.run();
                    call.close(status);
                    return Call.Listener.NONE;
                };
        List<ServedMethod> methods =
                main.methods().stream()
                        .map(method ->
                                mayProbe && isProbe(method)
                                        ? method
                                        : new ServedMethod(method.descriptor(), refusal))
                        .toList();
        return new Destination(
                new MethodTable(methods, _ -> Meter.NONE, MESSAGE_BYTES_MAX),
                new RefusingServices(status, mayProbe ? main.endpoints() : null, reportRefusal));
    }

    private static boolean isProbe(ServedMethod method) {
        return method.descriptor().equals(HealthGrpc.getCheckMethod());
    }

    @Override
    public Exchange dispatch(
            HttpRequest request,
            HttpResponder response,
            Executor loop,
            @Nullable RemoteIdentity identity) {
        QueryStringDecoder uri = new QueryStringDecoder(request.uri());
        HttpRoute route = HttpRoute.of(uri.path());
        if (probes == null
                || route == null
                || !route.isProbe()
                || !probes.handle(request.method(), uri, request.headers(), response)) {
            reportRefusal.run();
            HttpConnection.refuse(
                    response,
                    status.getCode() == Status.Code.UNAVAILABLE
                            ? HttpResponseStatus.SERVICE_UNAVAILABLE
                            : HttpResponseStatus.FORBIDDEN,
                    status.getDescription() + "\n");
        }
        return HttpConnection.IgnoredBody.INSTANCE;
    }
}
