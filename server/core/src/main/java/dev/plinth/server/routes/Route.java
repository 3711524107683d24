package dev.plinth.server.routes;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An entry in a port's routing table, which maps requests to endpoints.
 *
 * @param access who may use it
 * @param flag the flag that enables it; null if it is always enabled
 * @param paths its paths; a star at the end matches anything
 */
public record Route(Access access, @Nullable String flag, List<String> paths) {
    public Route {
        paths = List.copyOf(paths);
    }

    /** A route that is always enabled. */
    public static Route to(Access access, String... paths) {
        return new Route(access, /* flag= */ null, List.of(paths));
    }

    /** A route that is only enabled by a flag. */
    public static Route enabledBy(String flag, Access access, String... paths) {
        return new Route(access, flag, List.of(paths));
    }

    public boolean matches(String requestPath) {
        for (String path : paths) {
            int last = path.length() - 1;
            if (path.charAt(last) == '*'
                    ? requestPath.regionMatches(0, path, 0, last)
                    : requestPath.equals(path)) {
                return true;
            }
        }
        return false;
    }
}
