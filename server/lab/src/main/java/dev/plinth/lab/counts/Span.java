package dev.plinth.lab.counts;

import java.time.Duration;
import java.time.Instant;

/**
 * A period in which {@code bench counts} counted something. It includes {@code from}, but not
 * {@code to}.
 */
public record Span(Instant from, Instant to) {
    public Duration length() {
        return Duration.between(from, to);
    }

    boolean contains(Instant time) {
        return !time.isBefore(from) && time.isBefore(to);
    }
}
