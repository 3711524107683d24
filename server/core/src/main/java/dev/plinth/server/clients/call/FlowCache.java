package dev.plinth.server.clients.call;

import dev.plinth.server.fair.Flow;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the scheduler's {@link Flow} for a connection, so that its calls need not look up their
 * user each time. Any thread.
 */
public final class FlowCache {
    private record Taken(@Nullable String token, Flow flow) {}

    private volatile @Nullable Taken taken;

    /** The flow of the latest call, if that had the same token; otherwise null. */
    public @Nullable Flow flowFor(@Nullable String token) {
        Taken now = taken;
        return now != null && Objects.equals(now.token(), token) ? now.flow() : null;
    }

    public void remember(@Nullable String token, Flow flow) {
        taken = new Taken(token, flow);
    }
}
