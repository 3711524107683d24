package dev.plinth.server.outbound;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Opens connections to servers. A server may be reachable in several <i>ways</i>: through each
 * address of its host, and through a proxy. This class tries them one after the other, and begins
 * with the way that worked last. Thread-safe.
 */
public final class Connector {
    /**
     * Limits {@link #lastWorkingWay}, which would otherwise keep servers that have left the cluster
     * for ever.
     */
    private static final int SERVERS_MAX = 256;

    private final RouteResolver routes;
    private final Sockets sockets;
    private final @Nullable Consumer<String> onBypass;

    /** The way of the last successful connection to each server. */
    private final Map<Endpoint, SocketAddress> lastWorkingWay = new ConcurrentHashMap<>();

    /**
     * Creates a connector.
     *
     * @param onBypass is told why the proxy failed when a direct connection is used instead. If it
     *     is null, the connector never bypasses a proxy
     */
    public Connector(RouteResolver routes, Sockets sockets, @Nullable Consumer<String> onBypass) {
        this.routes = routes;
        this.sockets = sockets;
        this.onBypass = onBypass;
    }

    /**
     * Connects to a server. If no way works, the future has the failure of the first way.
     * Cancelling the future gives up the connection. But if there are several ways, the search goes
     * on in the background, to find the way to begin with next time. Otherwise a caller with a
     * short time limit would never get past an address that does not answer.
     *
     * @param isSecure whether to use {@code HTTPS_PROXY} instead of {@code HTTP_PROXY}
     * @param setUp adds the handlers to the connection; runs at most once
     */
    public Future<Channel> connect(
            Endpoint server, boolean isSecure, EventLoop loop, Sockets.SetUp setUp) {
        Search search = new Search(server, routes.proxyFor(server, isSecure), loop, setUp);
        search.onLoop(search::next);
        return search.result;
    }

    /** The search for one connection. It runs on the event loop. */
    private final class Search {
        private final Endpoint server;
        private final EventLoop loop;
        private final Sockets.SetUp setUp;
        private final Promise<Channel> result;

        /** The way that worked last for this server, which is tried first; null if unknown. */
        private final @Nullable SocketAddress favourite;

        /**
         * The name lookups that find more ways. Each runs only when the known ways have failed,
         * because a lookup may take long.
         */
        private final ArrayDeque<Runnable> lookups = new ArrayDeque<>();

        private final ArrayDeque<SocketAddress> ways = new ArrayDeque<>();
        private final boolean beginsWithProxy;

        /** The first failure of the search. */
        private @Nullable Throwable failure;

        Search(
                Endpoint server,
                ProxyVariables.@Nullable Proxy proxy,
                EventLoop loop,
                Sockets.SetUp setUp) {
            this.server = server;
            this.loop = loop;
            this.setUp = setUp;
            this.result = loop.newPromise();
            this.favourite = lastWorkingWay.get(server);
            this.beginsWithProxy =
                    proxy != null && (favourite == null || favourite instanceof Tunnel);
            if (proxy == null || onBypass != null) {
                lookups.add(() -> lookUp(/* proxy= */ null));
            }
            if (beginsWithProxy) {
                lookups.addFirst(() -> lookUp(proxy));
            } else if (proxy != null) {
                lookups.addLast(() -> lookUp(proxy));
            }
        }

        void onLoop(Runnable step) {
            try {
                loop.execute(step);
            } catch (RejectedExecutionException stopped) {
                result.tryFailure(stopped);
            }
        }

        /** Tries the next way, or starts the next lookup, or fails if neither is left. */
        void next() {
            // After the caller has cancelled, go on only to find out which of several ways works.
            if (result.isDone() && !hasChoice(/* taken= */ 0)) {
                return;
            }
            if (!ways.isEmpty()) {
                open(ways.remove());
            } else if (!lookups.isEmpty()) {
                lookups.remove().run();
            } else {
                result.tryFailure(failure);
            }
        }

        /**
         * Whether the server has more than one way, counting failed ones and pending lookups.
         *
         * @param taken how many ways the caller has just removed from the queue
         */
        private boolean hasChoice(int taken) {
            return failure != null || taken + ways.size() + lookups.size() > 1;
        }

        /**
         * Finds the ways through {@code proxy}, or the direct ones if it is null, and then goes on
         * with {@link #next}.
         */
        private void lookUp(ProxyVariables.@Nullable Proxy proxy) {
            if (RouteResolver.needsLookup(server, proxy)) {
                startLookup(() -> find(proxy));
            } else {
                find(proxy);
            }
        }

        private void find(ProxyVariables.@Nullable Proxy proxy) {
            try {
                List<SocketAddress> found =
                        routes.to(server, proxy).stream()
                                .sorted(Comparator.comparing(way -> !way.equals(favourite)))
                                .toList();
                onLoop(() -> {
                    ways.addAll(found);
                    next();
                });
            } catch (UnknownHostException | IllegalArgumentException e) {
                onLoop(() -> failed(proxy == null ? e : Tunnel.failure(proxy, server, e)));
            }
        }

        private void open(SocketAddress way) {
            Future<Channel> attempt =
                    sockets.open(
                            way,
                            loop,
                            connection -> {
                                if (!result.isDone()) {
                                    setUp.addHandlers(connection);
                                }
                            });
            if (!hasChoice(/* taken= */ 1)) {
                result.addListener(_ -> attempt.cancel(false));
            }
            attempt.addListener(_ -> {
                if (attempt.isSuccess()) {
                    succeeded(way, attempt.getNow());
                } else {
                    failed(attempt.cause());
                }
            });
        }

        private void succeeded(SocketAddress way, Channel connection) {
            if (lastWorkingWay.size() >= SERVERS_MAX) {
                lastWorkingWay.clear();
            }
            boolean isNew = !way.equals(lastWorkingWay.put(server, way));
            if (isNew
                    && beginsWithProxy
                    && !(way instanceof Tunnel)
                    && onBypass != null
                    && failure != null) {
                onBypass.accept(String.valueOf(failure.getMessage()));
            }
            if (!result.trySuccess(connection)) {
                var _ = connection.close();
            }
        }

        private void failed(Throwable cause) {
            failure = failure == null ? cause : failure;
            next();
        }
    }

    /**
     * Runs a name lookup on a new platform thread, because it blocks in native code. On an event
     * loop it would stop all connections, and on a virtual thread it would occupy one of the few
     * carriers.
     */
    static void startLookup(Runnable lookup) {
        var _ = Thread.ofPlatform().name("lookup").daemon().start(lookup);
    }
}
