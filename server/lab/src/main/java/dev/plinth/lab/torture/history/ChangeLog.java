package dev.plinth.lab.torture.history;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The history of the store as watchers reported it: which keys each revision changed. Every member
 * has one watcher of all keys. Each write creates the next revision, so a watcher must report every
 * revision once, in order, and all watchers must report the same. Thread-safe.
 */
public final class ChangeLog {
    /** The revision of a new cluster, before any write. */
    public static final long FIRST_REVISION = 1;

    /** What a revision changed, according to the first watcher that reported it. */
    private record RevisionReport(List<KeyVersion> changes, String watcher, long time) {}

    private final Violations violations;

    /**
     * The changes of each revision; null if no watcher has reported it. Index 0 is the revision
     * after {@link #FIRST_REVISION}.
     */
    private final List<@Nullable RevisionReport> revisions = new ArrayList<>();

    /**
     * The last revision that each watcher has reported or skipped, by the name of the watcher's
     * member.
     */
    private final Map<String, Long> positions = new HashMap<>();

    public ChangeLog(Violations violations) {
        this.violations = violations;
    }

    /**
     * Records what a watcher has reported for a revision. Adds a violation if the revision is out
     * of order, or another watcher has reported other changes.
     *
     * @param time nanoseconds since the start of the round
     */
    public synchronized void recordRevision(
            String watcher, long revision, List<KeyVersion> changes, long time) {
        long position = positions.getOrDefault(watcher, FIRST_REVISION);
        if (revision != position + 1) {
            String what = revision <= position ? "again or out of order" : "with a gap";
            violations.addAt(
                    time,
                    "a watch reports every change once, in order",
                    String.format(
                            Locale.ROOT,
                            "the watcher at %s reported revision %d %s, after revision %d",
                            watcher,
                            revision,
                            what,
                            position));
        }
        positions.put(watcher, Math.max(position, revision));
        int index = Math.toIntExact(revision - FIRST_REVISION - 1);
        while (revisions.size() <= index) {
            revisions.add(null);
        }
        RevisionReport known = revisions.get(index);
        if (known == null) {
            revisions.set(index, new RevisionReport(List.copyOf(changes), watcher, time));
        } else if (!known.changes.equals(changes)) {
            violations.addAt(
                    time,
                    "all watchers report the same changes",
                    String.format(
                            Locale.ROOT,
                            "revision %d at %s: %s; at %s: %s",
                            revision,
                            known.watcher,
                            known.changes,
                            watcher,
                            changes));
        }
        notifyAll();
    }

    /**
     * Records that a watcher skips the revisions up to {@code toRevision}, because the store
     * compacted them before it had reported them.
     */
    public synchronized void recordSkip(String watcher, long toRevision) {
        positions.merge(watcher, toRevision, Math::max);
        notifyAll();
    }

    /** The last revision that a watcher has reported or skipped. */
    public synchronized long position(String watcher) {
        return positions.getOrDefault(watcher, FIRST_REVISION);
    }

    /** The last revision that any watcher reported. */
    public synchronized long lastRevision() {
        return FIRST_REVISION + revisions.size();
    }

    /** Waits until a watcher has reported a revision; returns false if that takes too long. */
    public synchronized boolean await(String watcher, long revision, long millisMax)
            throws InterruptedException {
        return await(() -> position(watcher) >= revision, millisMax);
    }

    /** Waits until any watcher has reported a revision; returns false if that takes too long. */
    public synchronized boolean awaitAny(long revision, long millisMax)
            throws InterruptedException {
        return await(() -> lastRevision() >= revision, millisMax);
    }

    private boolean await(BooleanSupplier isDone, long millisMax) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + millisMax * 1_000_000;
        while (!isDone.getAsBoolean()) {
            long left = (deadlineNanos - System.nanoTime()) / 1_000_000;
            if (left <= 0) {
                return false;
            }
            wait(left);
        }
        return true;
    }

    /** What a revision changed; empty if no watcher reported it. */
    public synchronized List<KeyVersion> changesAt(long revision) {
        RevisionReport reported = get(revision);
        return reported == null ? List.of() : reported.changes;
    }

    /**
     * When the first watcher reported a revision; {@code Long.MAX_VALUE} if none did. The change
     * happened before that time.
     */
    public synchronized long reportedAt(long revision) {
        RevisionReport reported = get(revision);
        return reported == null ? Long.MAX_VALUE : reported.time;
    }

    /** The first watcher that reported a revision; empty if none did. */
    public synchronized String reporter(long revision) {
        RevisionReport reported = get(revision);
        return reported == null ? "" : reported.watcher;
    }

    private @Nullable RevisionReport get(long revision) {
        long index = revision - FIRST_REVISION - 1;
        return index < 0 || index >= revisions.size() ? null : revisions.get((int) index);
    }
}
