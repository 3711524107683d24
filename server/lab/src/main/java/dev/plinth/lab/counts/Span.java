package dev.plinth.lab.counts;

import java.time.Duration;
import java.time.Instant;

/** The time in which something was counted. */
public record Span(Instant from, Instant to) {
    public Duration length() {
        return Duration.between(from, to);
    }

    boolean contains(Instant time) {
        return !time.isBefore(from) && time.isBefore(to);
    }
}
