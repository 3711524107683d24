package dev.plinth.server.clients.http;

import dev.plinth.server.threads.EventLoopThrottle;
import dev.plinth.walio.io.SystemClock;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.util.concurrent.EventExecutor;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;

/**
 * Limits how many HTTP/1.1 requests of a group of connections begin in a round of an event loop.
 */
public final class RequestThrottle {
    static final int REQUESTS_PER_ROUND = 8;

    /** One more request may begin whenever the loop has spent this long on other work. */
    private static final long NANOS_PER_EXTRA_REQUEST = 500_000;

    /**
     * The paths of health checks, lease renewals and compactions. These requests have a queue of
     * their own, so that they never wait behind a flood of other requests.
     */
    private static final Pattern VITAL_PATH =
            Pattern.compile("/(health|livez|readyz|v3(beta)?/(lease/keepalive|kv/compaction))");

    /** One for each thread, because a static one would keep event loops that have ended. */
    private static final ThreadLocal<RequestThrottle> COMMON =
            ThreadLocal.withInitial(RequestThrottle::new);

    private final EventLoopThrottle throttle = newThrottle();
    private final EventLoopThrottle vitalThrottle = newThrottle();

    /** The throttle for all connections of the calling event loop that have no other. */
    static RequestThrottle common() {
        return COMMON.get();
    }

    static EventLoopThrottle newThrottle() {
        return new EventLoopThrottle(
                REQUESTS_PER_ROUND, NANOS_PER_EXTRA_REQUEST, new SystemClock()::monotonicNanos);
    }

    /** See {@link EventLoopThrottle#admitOrQueue}. */
    public boolean takeTurnOrWait(HttpRequest request, EventExecutor loop, BooleanSupplier begin) {
        boolean isVital = VITAL_PATH.matcher(request.uri()).lookingAt();
        return (isVital ? vitalThrottle : throttle).admitOrQueue(loop, begin);
    }
}
