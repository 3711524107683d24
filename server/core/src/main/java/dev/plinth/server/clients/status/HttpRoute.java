package dev.plinth.server.clients.status;

import dev.plinth.server.routes.Access;
import dev.plinth.server.routes.Route;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * All paths of the client port outside the API, and who may use them. Requests are dispatched
 * through this table, so paths that are not in it do not work. {@code Route.enabledBy} names the
 * flag that switches a path on.
 */
public enum HttpRoute {
    /** Whether the member is healthy, as queried by etcd's own tools. */
    HEALTH(Route.to(Access.ANYBODY, "/health")),
    /** Whether the process is working. */
    LIVEZ(Route.to(Access.ANYBODY, "/livez", "/livez/*")),
    /** Whether the member is ready for clients. */
    READYZ(Route.to(Access.ANYBODY, "/readyz", "/readyz/*")),
    /** The metrics in Prometheus format. */
    METRICS(Route.to(Access.ANYBODY, "/metrics")),
    /** The versions of this member and of the cluster. */
    VERSION(Route.to(Access.ANYBODY, "/version")),
    /** The variables that etcd exports. */
    VARIABLES(Route.to(Access.ANYBODY, "/debug/vars")),
    /** An index page that lists the debug paths below. */
    PROFILES(Route.enabledBy("enable-pprof", Access.ANYBODY, "/debug/pprof", "/debug/pprof/")),
    /** The stacks of all threads. */
    THREADS(Route.enabledBy("enable-pprof", Access.ANYBODY, "/debug/threads")),
    /** A summary of what fills the heap. */
    HEAP(Route.enabledBy("enable-pprof", Access.ANYBODY, "/debug/heap")),
    /** Starts a flight recording. */
    RECORDER_START(Route.enabledBy("enable-pprof", Access.ANYBODY, "/debug/flight-recorder/start")),
    /** Stops the recording. */
    RECORDER_STOP(Route.enabledBy("enable-pprof", Access.ANYBODY, "/debug/flight-recorder/stop")),
    /** Downloads the recording. */
    RECORDER_DOWNLOAD(
            Route.enabledBy("enable-pprof", Access.ANYBODY, "/debug/flight-recorder/download")),
    /** The files of the console. The page itself requests its data with its user's token. */
    CONSOLE(Route.enabledBy("enable-console", Access.ANYBODY, "/console", "/console/*"));

    private static final List<HttpRoute> ALL = List.of(values());

    @SuppressWarnings("ImmutableEnumChecker") // a record with an immutable list
    private final Route route;

    HttpRoute(Route route) {
        this.route = route;
    }

    /** The paths and who may use them. */
    public Route route() {
        return route;
    }

    /** Whether the listeners of {@code --listen-metrics-urls} offer this route too. */
    public boolean isOnMetricsPort() {
        return isProbe() || this == METRICS;
    }

    /** Whether this route is a health check. */
    public boolean isProbe() {
        return this == HEALTH || this == LIVEZ || this == READYZ;
    }

    /** The route for a request's path; null if there is none. */
    public static @Nullable HttpRoute of(String path) {
        for (HttpRoute candidate : ALL) {
            if (candidate.route.matches(path)) {
                return candidate;
            }
        }
        return null;
    }
}
