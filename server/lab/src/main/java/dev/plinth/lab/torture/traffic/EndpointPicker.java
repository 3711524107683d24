package dev.plinth.lab.torture.traffic;

import dev.plinth.client.PlinthClient;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * The members that a client may call, and the one that it calls now. It avoids a member for a while
 * after a failure, or else all clients would soon wait for a member that is down. Not thread-safe.
 */
public final class EndpointPicker {
    private static final long AVOID_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** A member, and a client that talks to it only. */
    public record Stop(String member, PlinthClient client) {}

    private final List<Stop> stops;
    private final Map<String, Long> avoidedUntil = new HashMap<>();
    private Stop current;

    /** Begins at the first stop. */
    public EndpointPicker(List<Stop> stops) {
        this.stops = stops;
        this.current = stops.getFirst();
    }

    Stop current() {
        return current;
    }

    /** Chooses one of the other members. Stays if there is none. */
    Stop otherThan(String member, long now, RandomGenerator random) {
        List<Stop> others = stops.stream().filter(stop -> !stop.member.equals(member)).toList();
        List<Stop> working =
                others.stream()
                        .filter(stop -> avoidedUntil.getOrDefault(stop.member, 0L) <= now)
                        .toList();
        List<Stop> choices = working.isEmpty() ? others : working;
        return choices.isEmpty() ? current : choices.get(random.nextInt(choices.size()));
    }

    void moveTo(Stop stop) {
        current = stop;
    }

    void failed(long now) {
        avoidedUntil.put(current.member, now + AVOID_NANOS);
    }
}
