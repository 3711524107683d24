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
 * Opens connections to servers. There may be several <i>routes</i> to a server: through each
 * address of its host, and through a proxy. This class tries them one after the other, and begins
 * with the route that worked last. Thread-safe.
 */
public final class Connector {
    /**
     * Limits the size of {@link #lastWorkingRoute}. Without a limit, the map would never drop
     * servers that have left the cluster.
     */
    private static final int SERVERS_MAX = 256;

    private final RouteResolver resolver;
    private final Sockets sockets;
    private final @Nullable Consumer<String> onProxyBypass;

    /** The route of the last successful connection to each server. */
    private final Map<Endpoint, SocketAddress> lastWorkingRoute = new ConcurrentHashMap<>();

    /**
     * Creates a connector.
     *
     * @param onProxyBypass is told why the proxy failed when a direct connection is used instead.
     *     If it is null, the connector never bypasses a proxy
     */
    public Connector(
            RouteResolver resolver, Sockets sockets, @Nullable Consumer<String> onProxyBypass) {
        this.resolver = resolver;
        this.sockets = sockets;
        this.onProxyBypass = onProxyBypass;
    }

    /**
     * Connects to a server. If no route works, the future has the failure of the first route.
     * Cancelling the future gives up the connection. But if there are several routes, the search
     * goes on in the background, to find the one to begin with next time. Otherwise a caller with a
     * short time limit would never get past an address that does not answer.
     *
     * @param isSecure whether to use {@code HTTPS_PROXY} instead of {@code HTTP_PROXY}
     * @param setUp adds the handlers to the connection; runs at most once
     */
    public Future<Channel> connect(
            Endpoint server, boolean isSecure, EventLoop loop, Sockets.Initializer setUp) {
        Search search = new Search(server, resolver.proxyFor(server, isSecure), loop, setUp);
        search.onLoop(search::tryNext);
        return search.result;
    }

    /** The search for one connection. It runs on the event loop. */
    private final class Search {
        private final Endpoint server;
        private final EventLoop loop;
        private final Sockets.Initializer setUp;
        private final Promise<Channel> result;

        /** The route that worked last for this server, which is tried first; null if unknown. */
        private final @Nullable SocketAddress preferredRoute;

        /**
         * The name lookups that find more routes. Each runs only when the known routes have failed,
         * because a lookup may take long.
         */
        private final ArrayDeque<Runnable> lookups = new ArrayDeque<>();

        private final ArrayDeque<SocketAddress> untriedRoutes = new ArrayDeque<>();
        private final boolean beginsWithProxy;

        private @Nullable Throwable firstFailure;

        Search(
                Endpoint server,
                ProxyVariables.@Nullable Proxy proxy,
                EventLoop loop,
                Sockets.Initializer setUp) {
            this.server = server;
            this.loop = loop;
            this.setUp = setUp;
            this.result = loop.newPromise();
            this.preferredRoute = lastWorkingRoute.get(server);
            this.beginsWithProxy =
                    proxy != null && (preferredRoute == null || preferredRoute instanceof Tunnel);
            if (proxy == null || onProxyBypass != null) {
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

        /** Tries the next route, or starts the next lookup, or fails if neither is left. */
        void tryNext() {
            // After the caller has cancelled, go on only to find out which of several routes works.
            if (result.isDone() && !hasSeveralRoutes(/* taken= */ 0)) {
                return;
            }
            if (!untriedRoutes.isEmpty()) {
                open(untriedRoutes.remove());
            } else if (!lookups.isEmpty()) {
                lookups.remove().run();
            } else {
                result.tryFailure(firstFailure);
            }
        }

        /**
         * Whether the server has more than one route, counting failed ones and pending lookups.
         *
         * @param taken how many routes the caller has just removed from the queue
         */
        private boolean hasSeveralRoutes(int taken) {
            return firstFailure != null || taken + untriedRoutes.size() + lookups.size() > 1;
        }

        /**
         * Finds the routes through {@code proxy}, or the direct ones if it is null, and then goes
         * on with {@link #tryNext}.
         */
        private void lookUp(ProxyVariables.@Nullable Proxy proxy) {
            if (RouteResolver.needsLookup(server, proxy)) {
                startLookup(() -> resolveRoutes(proxy));
            } else {
                resolveRoutes(proxy);
            }
        }

        private void resolveRoutes(ProxyVariables.@Nullable Proxy proxy) {
            try {
                List<SocketAddress> found =
                        resolver.resolve(server, proxy).stream()
                                .sorted(
                                        Comparator.comparing(
                                                route -> !route.equals(preferredRoute)))
                                .toList();
                onLoop(() -> {
                    untriedRoutes.addAll(found);
                    tryNext();
                });
            } catch (UnknownHostException | IllegalArgumentException e) {
                onLoop(() -> failed(proxy == null ? e : Tunnel.failure(proxy, server, e)));
            }
        }

        private void open(SocketAddress route) {
            Future<Channel> attempt =
                    sockets.open(
                            route,
                            loop,
                            connection -> {
                                if (!result.isDone()) {
                                    setUp.addHandlers(connection);
                                }
                            });
            // With only one route there is nothing to learn, so the attempt ends when the caller
            // cancels.
            if (!hasSeveralRoutes(/* taken= */ 1)) {
                result.addListener(_ -> attempt.cancel(false));
            }
            attempt.addListener(_ -> {
                if (attempt.isSuccess()) {
                    succeeded(route, attempt.getNow());
                } else {
                    failed(attempt.cause());
                }
            });
        }

        private void succeeded(SocketAddress route, Channel connection) {
            if (lastWorkingRoute.size() >= SERVERS_MAX) {
                lastWorkingRoute.clear();
            }
            boolean isNew = !route.equals(lastWorkingRoute.put(server, route));
            if (isNew
                    && beginsWithProxy
                    && !(route instanceof Tunnel)
                    && onProxyBypass != null
                    && firstFailure != null) {
                onProxyBypass.accept(String.valueOf(firstFailure.getMessage()));
            }
            if (!result.trySuccess(connection)) {
                var _ = connection.close();
            }
        }

        private void failed(Throwable cause) {
            firstFailure = firstFailure == null ? cause : firstFailure;
            tryNext();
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
