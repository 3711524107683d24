package dev.plinth.server.clients.call;

import dev.plinth.server.fair.Flow;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the scheduler's {@link Flow} for a connection. A flow is a group of calls that gets one
 * fair share, and it depends on the user. With this cache, calls that have the same token need not
 * look up their user each time. Any thread.
 */
public final class FlowCache {
    /** A flow, with the token of the call for which it was looked up. */
    private record Entry(@Nullable String token, Flow flow) {}

    private volatile @Nullable Entry cached;

    /** The flow of the latest call, if that had the same token; otherwise null. */
    public @Nullable Flow flowFor(@Nullable String token) {
        Entry entry = cached;
        return entry != null && Objects.equals(entry.token(), token) ? entry.flow() : null;
    }

    public void remember(@Nullable String token, Flow flow) {
        cached = new Entry(token, flow);
    }
}
