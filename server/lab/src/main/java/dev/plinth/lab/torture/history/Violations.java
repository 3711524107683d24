package dev.plinth.lab.torture.history;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Collects the {@link Violation}s that the checks of a torture round find. Each names a
 * <em>promise</em>: the guarantee that was broken. The first violations are kept, the others only
 * counted. Thread-safe.
 */
public final class Violations {
    private static final int KEPT_MAX = 50;

    private final List<Violation> kept = new ArrayList<>();
    private final Consumer<Violation> onAdd;
    private int count;

    public Violations() {
        this(_ -> {});
    }

    private Violations(Consumer<Violation> onAdd) {
        this.onAdd = onAdd;
    }

    /**
     * Returns a collector for the violations in one keyspace. That collector also forwards each
     * violation to this one, with the keyspace's name in its text.
     */
    public Violations inKeyspace(String name) {
        return new Violations(each ->
                add(
                        new Violation(
                                each.promise(),
                                "in keyspace " + name + ": " + each.text(),
                                each.timeNanos(),
                                each.operations())));
    }

    public synchronized void add(Violation violation) {
        onAdd.accept(violation);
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

    /** Returns the violations that were kept, which are the first {@code KEPT_MAX}. */
    public synchronized List<Violation> kept() {
        return List.copyOf(kept);
    }

    public synchronized int count() {
        return count;
    }
}
