package dev.plinth.lab.torture;

import java.util.ArrayList;
import java.util.List;

/** The violations of a round. The first ones are kept, the others only counted. Thread-safe. */
final class Violations {
    private static final int KEPT_MAX = 50;

    private final List<Violation> kept = new ArrayList<>();
    private int count;

    synchronized void add(Violation violation) {
        count++;
        if (kept.size() < KEPT_MAX) {
            kept.add(violation);
        }
    }

    synchronized List<Violation> first() {
        return List.copyOf(kept);
    }

    synchronized int count() {
        return count;
    }
}
