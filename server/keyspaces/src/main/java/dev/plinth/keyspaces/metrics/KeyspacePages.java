package dev.plinth.keyspaces.metrics;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.status.HttpRoute;
import dev.plinth.server.clients.status.MetricsHttp;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Serves the paths of the metrics port for each keyspace, as in {@code /keyspaces/NAME/metrics}.
 * The port is for the operator, so it refuses the certificates of <i>tenants</i>, the clients of
 * keyspaces.
 */
public final class KeyspacePages implements MetricsHttp.Interceptor {
    public static final String PREFIX = "/keyspaces/";

    /**
     * Finds the handler of a replica's HTTP endpoints, such as {@code /metrics} and {@code
     * /health}.
     */
    public interface Endpoints {
        StatusEndpoints of(Replica replica) throws StartException;
    }

    private final LocalKeyspaces keyspaces;
    private final KeyspaceObstacles obstacles;
    private final Predicate<String> isTenant;
    private final Endpoints endpoints;

    /**
     * @param isTenant whether the common name of a certificate belongs to a keyspace's client
     */
    public KeyspacePages(
            LocalKeyspaces keyspaces,
            KeyspaceObstacles obstacles,
            Predicate<String> isTenant,
            Endpoints endpoints) {
        this.obstacles = obstacles;
        this.keyspaces = keyspaces;
        this.isTenant = isTenant;
        this.endpoints = endpoints;
    }

    @Override
    public boolean handle(
            HttpRequest request,
            QueryStringDecoder uri,
            HttpResponder response,
            @Nullable RemoteIdentity identity) {
        if (identity != null && isTenant.test(identity.commonName())) {
            HttpConnection.refuse(
                    response,
                    HttpResponseStatus.FORBIDDEN,
                    "this certificate belongs to a keyspace, whose metrics are on its client port\n");
            return true;
        }
        String path = uri.rawPath();
        int nameEnd = path.indexOf('/', PREFIX.length());
        if (!path.startsWith(PREFIX) || nameEnd < 0) {
            return false;
        }
        QueryStringDecoder rest =
                new QueryStringDecoder(path.substring(nameEnd) + "?" + uri.rawQuery());
        HttpRoute route = HttpRoute.of(rest.path());
        if (route == null || !route.isOnMetricsPort()) {
            return false;
        }
        Keyspace keyspace = keyspaces.catalog().byName(path.substring(PREFIX.length(), nameEnd));
        if (keyspace == null) {
            HttpConnection.refuse(response, HttpResponseStatus.NOT_FOUND, "no such keyspace\n");
            return true;
        }
        Replica replica = keyspaces.replica(keyspace.clusterId());
        String trouble = "this keyspace does not run on this member";
        // The replica's own health checks cannot see what keeps clients from reaching it, such as a
        // closed port.
        List<KeyspaceObstacles.FoundObstacle> frontendObstacles =
                route == HttpRoute.HEALTH || route == HttpRoute.READYZ
                        ? obstacles.atFrontend(keyspace.clusterId(), keyspace.address())
                        : List.of();
        if (!frontendObstacles.isEmpty()) {
            trouble = frontendObstacles.getFirst().text();
        } else if (replica != null && replica.stopReason() == null) {
            try {
                return endpoints
                        .of(replica)
                        .handle(request.method(), rest, request.headers(), response);
            } catch (StartException e) {
                trouble = String.valueOf(e.getMessage());
            }
        }
        HttpConnection.refuse(response, HttpResponseStatus.SERVICE_UNAVAILABLE, trouble + "\n");
        return true;
    }
}
