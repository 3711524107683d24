package dev.plinth.server.clients.status;

import dev.plinth.server.clients.http.DispatchedHttp;
import dev.plinth.server.clients.http.Exchange;
import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Answers the HTTP requests of a member that cannot open its damaged database. {@code /livez}
 * succeeds, because a restart would not help. All other paths get the status 503.
 */
public final class DamagedHttp implements DispatchedHttp {
    /**
     * This text leaves the details to the log, because they may name keys and no one is
     * authenticated here.
     */
    private static final String REFUSAL =
            "this member cannot start, because its database is damaged; see its log\n";

    @Override
    public Exchange dispatch(
            HttpRequest request,
            HttpResponder response,
            Executor loop,
            @Nullable RemoteIdentity identity) {
        if (isLivenessProbe(new QueryStringDecoder(request.uri()))) {
            response.respond(
                    HttpResponseStatus.OK,
                    HttpResponder.TEXT,
                    "ok\n".getBytes(StandardCharsets.US_ASCII));
        } else {
            HttpConnection.refuse(response, HttpResponseStatus.SERVICE_UNAVAILABLE, REFUSAL);
        }
        return HttpConnection.IgnoredBody.INSTANCE;
    }

    private static boolean isLivenessProbe(QueryStringDecoder uri) {
        return uri.rawPath().equals("/livez");
    }
}
