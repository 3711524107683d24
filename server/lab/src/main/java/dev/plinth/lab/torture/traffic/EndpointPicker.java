package dev.plinth.lab.torture.traffic;

import dev.plinth.client.PlinthClient;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * Chooses which member a {@link RecordingClient} calls next. It avoids a member for a while after a
 * failure, or else all clients would soon wait for a member that is down. Not thread-safe.
 */
public final class EndpointPicker {
    private static final long AVOID_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** A member, and a client that talks to it only. */
    public record Endpoint(String member, PlinthClient client) {}

    private final List<Endpoint> endpoints;
    private final Map<String, Long> avoidedUntilNanos = new HashMap<>();
    private Endpoint current;

    /** Begins at the first endpoint. */
    public EndpointPicker(List<Endpoint> endpoints) {
        this.endpoints = endpoints;
        this.current = endpoints.getFirst();
    }

    Endpoint current() {
        return current;
    }

    /**
     * Chooses a member other than {@code member} at random, if possible one that has not failed
     * lately. Returns the current endpoint if there is no other member.
     */
    Endpoint otherThan(String member, long nowNanos, RandomGenerator random) {
        List<Endpoint> others =
                endpoints.stream().filter(endpoint -> !endpoint.member.equals(member)).toList();
        List<Endpoint> working =
                others.stream()
                        .filter(endpoint ->
                                avoidedUntilNanos.getOrDefault(endpoint.member, 0L) <= nowNanos)
                        .toList();
        List<Endpoint> choices = working.isEmpty() ? others : working;
        return choices.isEmpty() ? current : choices.get(random.nextInt(choices.size()));
    }

    void moveTo(Endpoint endpoint) {
        current = endpoint;
    }

    /** Notes that the current member has failed a call, so that it is avoided for a while. */
    void recordFailure(long nowNanos) {
        avoidedUntilNanos.put(current.member, nowNanos + AVOID_NANOS);
    }
}
