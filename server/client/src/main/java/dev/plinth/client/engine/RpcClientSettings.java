package dev.plinth.client.engine;

import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The settings of an {@link RpcClient}: how to reach a cluster, and as which user.
 *
 * @param endpoints at least one
 * @param routes decides whether a connection goes through a proxy
 * @param tls the files for TLS. If null, connections are plain text, unless the first endpoint's
 *     scheme requires TLS
 * @param user null for no login
 * @param token null unless the program supplies its own tokens
 * @param loginTimeout time limit for a login
 * @param keepAliveTime silence after which a connection with open calls is probed; zero for no
 *     probes
 * @param keepAliveTimeout time limit for the response to a probe
 * @param keepAliveWithoutCalls whether connections without open calls are probed, too
 * @param retries which failed calls are retried, and how often
 * @param sendBytesMax size limit for requests
 * @param receiveBytesMax size limit for responses
 * @param windowBytes the flow-control window of each stream; 0 to let gRPC widen it as needed
 * @param spreadsCalls whether calls are spread round-robin over all servers, instead of using the
 *     first one that responds
 * @param checksHealth whether to avoid servers that report themselves unhealthy
 * @param callbackExecutor runs the callbacks for responses; null for the connection's own thread,
 *     which must not block
 * @param blockingExecutor runs work that may block, such as resolving names
 */
public record RpcClientSettings(
        List<Endpoint> endpoints,
        RouteResolver routes,
        @Nullable TlsFiles tls,
        @Nullable User user,
        @Nullable Supplier<String> token,
        Duration loginTimeout,
        Duration keepAliveTime,
        Duration keepAliveTimeout,
        boolean keepAliveWithoutCalls,
        RetryRules retries,
        int sendBytesMax,
        int receiveBytesMax,
        int windowBytes,
        boolean spreadsCalls,
        boolean checksHealth,
        @Nullable Executor callbackExecutor,
        Executor blockingExecutor) {
    /** Whether connections use TLS. The first endpoint decides that for all of them. */
    public boolean encrypts() {
        return endpoints.getFirst().usesTls(tls != null);
    }

    /**
     * Whether this client can use an address. A client never changes between TLS and plain text, or
     * between TCP and Unix sockets.
     */
    boolean canConnectTo(Endpoint other) {
        return other.usesTls(encrypts()) == encrypts()
                && other.isUnix() == endpoints.getFirst().isUnix();
    }

    /** Returns the same settings for other servers. */
    public RpcClientSettings withEndpoints(List<Endpoint> others) {
        return new RpcClientSettings(
                others,
                routes,
                tls,
                user,
                token,
                loginTimeout,
                keepAliveTime,
                keepAliveTimeout,
                keepAliveWithoutCalls,
                retries,
                sendBytesMax,
                receiveBytesMax,
                windowBytes,
                spreadsCalls,
                checksHealth,
                callbackExecutor,
                blockingExecutor);
    }

    /** A user and the password. */
    public record User(String name, String password) {
        @Override
        public String toString() {
            return name;
        }
    }
}
