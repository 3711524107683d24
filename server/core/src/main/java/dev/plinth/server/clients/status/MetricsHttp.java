package dev.plinth.server.clients.status;

import dev.plinth.server.clients.http.CleanPath;
import dev.plinth.server.clients.http.DispatchedHttp;
import dev.plinth.server.clients.http.Exchange;
import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Answers the requests to the listeners of {@code --listen-metrics-urls}, which only offer metrics
 * and health.
 */
public final class MetricsHttp implements DispatchedHttp {
    /**
     * Gets each request before the member's own endpoints do, and may answer it. It must not block.
     */
    @FunctionalInterface
    public interface Interceptor {
        Interceptor NONE = (_, _, _, _) -> false;

        /**
         * Responds and returns true, or returns false to leave the request to the member's own
         * endpoints.
         */
        boolean handle(
                HttpRequest request,
                QueryStringDecoder uri,
                HttpResponder response,
                @Nullable RemoteIdentity identity);
    }

    private final StatusEndpoints endpoints;
    private final Interceptor interceptor;

    public MetricsHttp(StatusEndpoints endpoints, Interceptor interceptor) {
        this.endpoints = endpoints;
        this.interceptor = interceptor;
    }

    @Override
    public Exchange dispatch(
            HttpRequest request,
            HttpResponder response,
            Executor loop,
            @Nullable RemoteIdentity identity) {
        QueryStringDecoder uri = new QueryStringDecoder(request.uri());
        // Each of these two calls returns true if it has sent the response.
        if (CleanPath.redirectIfUnclean(request.method(), uri, response)
                || interceptor.handle(request, uri, response, identity)) {
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        HttpRoute route = HttpRoute.of(uri.path());
        if (route == null
                || !route.isOnMetricsPort()
                || !endpoints.handle(request.method(), uri, request.headers(), response)) {
            HttpConnection.refuse(response, HttpResponseStatus.NOT_FOUND, "404 page not found\n");
        }
        return HttpConnection.IgnoredBody.INSTANCE;
    }
}
