package dev.plinth.client;

import io.grpc.Metadata;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Options for calls. {@link PlinthClient#with} returns a view of the client that uses them for all
 * its calls.
 *
 * @param deadline time limit for a call including its retries; null for the client's default. It
 *     does not apply to watches, to keep-alives, or to the time that a recipe such as a mutex waits
 *     for other clients.
 * @param requiresLeader whether a member without a leader rejects calls at once, and ends its
 *     streams when it loses the leader
 * @param metadata extra headers to send; names and values are ASCII
 */
public record CallOptions(
        @Nullable Duration deadline, boolean requiresLeader, Map<String, String> metadata) {
    /** The client's default deadline, no leader required, no extra headers. */
    public static final CallOptions DEFAULT =
            new CallOptions(/* deadline= */ null, /* requiresLeader= */ false, Map.of());

    public CallOptions {
        metadata = Map.copyOf(metadata);
        // Fails for an invalid name.
        metadata.keySet().forEach(name -> Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER));
        if (deadline != null && !deadline.isPositive()) {
            throw new IllegalArgumentException("a deadline must be positive, not " + deadline);
        }
    }

    /** Returns a copy with a deadline. */
    public CallOptions withDeadline(Duration time) {
        return new CallOptions(time, requiresLeader, metadata);
    }

    /** Returns a copy that makes members without a leader reject calls. */
    public CallOptions withRequiredLeader() {
        return new CallOptions(deadline, /* requiresLeader= */ true, metadata);
    }

    /**
     * Returns a copy with one more header.
     *
     * @throws IllegalArgumentException if the name is not valid for a header
     */
    public CallOptions withMetadata(String name, String value) {
        Map<String, String> more = new TreeMap<>(metadata);
        more.put(name, value);
        return new CallOptions(deadline, requiresLeader, more);
    }

    /**
     * Returns only the options that matter to a stream. Views that differ in them cannot share a
     * stream.
     */
    CallOptions forStreams() {
        return new CallOptions(/* deadline= */ null, requiresLeader, metadata);
    }
}
