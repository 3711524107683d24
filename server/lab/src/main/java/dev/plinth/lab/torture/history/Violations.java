package dev.plinth.lab.torture.history;

import java.util.ArrayList;
import java.util.List;

/** The violations of a round. The first ones are kept, the others only counted. Thread-safe. */
public final class Violations {
    private static final int KEPT_MAX = 50;

    private final List<Violation> kept = new ArrayList<>();
    private int count;

    public synchronized void add(Violation violation) {
        count++;
        if (kept.size() < KEPT_MAX) {
            kept.add(violation);
        }
    }

    public void add(String promise, String text, Operation... operations) {
        add(Violation.of(promise, text, operations));
    }

    public void addAt(long time, String promise, String text) {
        add(Violation.at(time, promise, text));
    }

    public synchronized List<Violation> first() {
        return List.copyOf(kept);
    }

    public synchronized int count() {
        return count;
    }
}
