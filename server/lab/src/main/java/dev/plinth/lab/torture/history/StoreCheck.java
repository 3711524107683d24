package dev.plinth.lab.torture.history;

import dev.plinth.lab.torture.history.Operation.Change;
import dev.plinth.lab.torture.history.Operation.Outcome;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether the history of a torture round is strictly serializable: whether the calls could
 * have run one at a time, each at some moment between its begin and its end.
 *
 * <p>In general, this means searching through all possible orders. Here there is no need to search:
 * every response names the revision at which it was given, and watchers report what each revision
 * changed. So this class checks a single order, in time proportional to the length of the history.
 * The order is by revision; within a revision, the write that created it comes first, then the
 * reads in the order in which they began.
 *
 * <p>The order explains the history if
 *
 * <ol>
 *   <li>every answered write made exactly its intended changes at its revision, and no other write
 *       was given that revision;
 *   <li>every change comes from an answered write, from the end of a lease, or from a write of
 *       unknown outcome. Such a write must have begun before the change, and can explain only one
 *       revision;
 *   <li>every read saw the store with all changes up to its revision, and every conditional write
 *       saw it with all changes before its own;
 *   <li>if one call ended before another began, the second one does not have a smaller revision,
 *       and has a larger one if it is a write.
 * </ol>
 *
 * <p>Rules 1 to 3 mean that a single store that runs the calls in this order gives the same
 * responses. Rule 4 means that the order respects time: let {@code a} end before {@code b} begins.
 * If the revision of {@code b} is larger, {@code a} comes first. If both are equal, {@code b} is a
 * read, and {@code a} is either the write of that revision or a read that began earlier, so {@code
 * a} comes first too. A write of unknown outcome has no end, so it only has to come after calls
 * that ended before it began.
 *
 * <p>Conversely, every call that violates a rule broke a promise, since revisions are part of the
 * responses.
 */
public final class StoreCheck {
    /**
     * The prefix of the keys whose calls are not in the history. The round's locks, its flood fault
     * and its own checks write such keys.
     */
    public static final String UNRECORDED_PREFIX = "recipe/";

    private static final String LINEARIZABLE = "calls are linearizable";
    private static final String DURABLE = "an acknowledged write is kept";

    private final ChangeLog log;
    private final Violations violations;
    private final List<Operation> operations;
    private final RealTimeOrder realTime;

    /** The successful writes, by revision. */
    private final Map<Long, Operation> writes = new HashMap<>();

    /**
     * The puts that were refused or have an unknown outcome. Each put writes a unique number as its
     * value. This maps that number to the put's index in {@link #operations}.
     */
    private final Map<Long, Integer> failedPutsByValue = new HashMap<>();

    /**
     * The deletions that were refused or have an unknown outcome, by key, as indexes into {@link
     * #operations}.
     */
    private final Map<String, Deque<Integer>> failedDeletionsByKey = new HashMap<>();

    private final Map<Long, Long> revisionOfValue = new HashMap<>();

    /** The keys as they are at the revision that {@link #run} has reached. */
    private final NavigableMap<String, KeyVersion> store = new TreeMap<>();

    private int lateWrites;
    private long lateWriteNanosMax;

    public StoreCheck(ChangeLog log, List<Operation> history, Violations violations) {
        this.log = log;
        this.violations = violations;
        this.operations = new ArrayList<>(history);
        this.operations.sort(Comparator.comparingLong(Operation::begin));
        this.realTime = new RealTimeOrder(operations);
    }

    /**
     * Number of writes that took effect after their client had been told that the outcome is
     * unknown.
     */
    public int lateWrites() {
        return lateWrites;
    }

    /** The longest delay of one of the {@link #lateWrites()}. The true one may be longer. */
    public long lateWriteNanosMax() {
        return lateWriteNanosMax;
    }

    /** Checks the history and adds what is wrong to the violations. */
    public void run() {
        List<Operation> reads = new ArrayList<>();
        for (int i = 0; i < operations.size(); i++) {
            Operation each = operations.get(i);
            if (each.outcome() == Outcome.DONE) {
                checkRealTimeOrder(i);
                checkEarlierEvents(each);
                if (each.isWrite()) {
                    recordWrite(each);
                } else {
                    reads.add(each);
                }
            } else {
                each.changes().forEach(failedChangeRecorder(i));
            }
        }
        // Replay the revisions in order: first a revision's write, then the reads at that revision.
        reads.sort(Comparator.comparingLong(Operation::revision));
        int nextRead = 0;
        long last = log.lastRevision();
        // The latest time at which a successful call with a smaller revision began.
        long newestBegin = 0;
        for (long revision = ChangeLog.FIRST_REVISION; revision <= last; revision++) {
            if (revision > ChangeLog.FIRST_REVISION) {
                applyRevision(revision, newestBegin);
            }
            Operation write = writes.get(revision);
            if (write != null) {
                newestBegin = Math.max(newestBegin, write.begin());
            }
            for (;
                    nextRead < reads.size() && reads.get(nextRead).revision() <= revision;
                    nextRead++) {
                checkObservations(reads.get(nextRead));
                newestBegin = Math.max(newestBegin, reads.get(nextRead).begin());
            }
        }
        // The remaining reads name revisions that no watcher has reported.
        for (Operation read : reads.subList(nextRead, reads.size())) {
            violations.add(
                    DURABLE,
                    String.format(
                            Locale.ROOT,
                            "the answer names revision %d, but the last revision is %d",
                            read.revision(),
                            last),
                    read);
        }
    }

    private void recordWrite(Operation write) {
        Operation other = writes.putIfAbsent(write.revision(), write);
        if (other != null) {
            violations.add(LINEARIZABLE, "two writes were given the same revision", other, write);
        }
        if (write.revision() > log.lastRevision()) {
            violations.add(
                    DURABLE,
                    "no watcher reported it; the last revision is " + log.lastRevision(),
                    write);
        }
    }

    /**
     * Returns an action that records a change of the failed operation with this index. The change
     * may have taken effect despite the failure.
     */
    private java.util.function.Consumer<Change> failedChangeRecorder(int index) {
        return change -> {
            if (change.isDeletion()) {
                failedDeletionsByKey
                        .computeIfAbsent(change.key(), _ -> new ArrayDeque<>())
                        .add(index);
            } else {
                failedPutsByValue.put(change.value(), index);
            }
        };
    }

    /** Checks rule 4: a call is not placed before one that had ended when it began. */
    private void checkRealTimeOrder(int index) {
        Operation each = operations.get(index);
        Operation before = realTime.newestBefore(index);
        if (before == null || each.mayBeStale()) {
            return;
        }
        if (each.revision() < before.revision()) {
            violations.add(
                    LINEARIZABLE,
                    each.isWrite()
                            ? "a write was placed before a call that had already ended"
                            : "stale read: it returned an older state than a call that had"
                                    + " ended before it began",
                    before,
                    each);
        } else if (each.isWrite() && each.revision() == before.revision()) {
            violations.add(
                    LINEARIZABLE,
                    "the revision of a write was seen before the write began",
                    before,
                    each);
        }
    }

    /**
     * Checks rule 4 for events: a call reflects every change that a watcher had received before the
     * call began.
     */
    private void checkEarlierEvents(Operation call) {
        // The first revision that the call did not see. A write saw the store before its own
        // revision.
        long unseen = call.isWrite() ? call.revision() : call.revision() + 1;
        if (!call.mayBeStale() && log.reportedAt(unseen) < call.begin()) {
            violations.add(
                    "a call reflects earlier watch events",
                    String.format(
                            Locale.ROOT,
                            "the watcher at %s had reported revision %d at %.3f s, before the call began",
                            log.reporter(unseen),
                            unseen,
                            log.reportedAt(unseen) / 1e9),
                    call);
        }
    }

    /** Checks rules 1 and 2 for a revision, and applies its changes to the store. */
    private void applyRevision(long revision, long newestBegin) {
        List<KeyVersion> events = log.changesAt(revision);
        Operation write = writes.get(revision);
        if (write == null) {
            write = findFailedWrite(revision, events, newestBegin);
        }
        if (write != null) {
            checkObservations(write);
            if (!matchExactly(write.changes(), events)) {
                violations.add(
                        DURABLE,
                        events.isEmpty()
                                ? "no watcher reported revision " + revision
                                : String.format(
                                        Locale.ROOT,
                                        "revision %d changed something else: %s",
                                        revision,
                                        events),
                        write);
            }
        }
        for (KeyVersion event : events) {
            applyEvent(event, revision, write);
        }
    }

    private static boolean matchExactly(List<Change> changes, List<KeyVersion> events) {
        return changes.size() == events.size()
                && changes.stream().allMatch(change -> events.stream().anyMatch(change::matches));
    }

    private void applyEvent(KeyVersion event, long revision, @Nullable Operation write) {
        KeyVersion before = store.getOrDefault(event.key(), KeyVersion.absent(event.key()));
        KeyVersion after =
                event.exists()
                        ? before.afterPut(event.value(), revision, event.lease())
                        : KeyVersion.deletion(event.key(), revision);
        if (!event.equals(after) || (!event.exists() && !before.exists())) {
            violations.add(
                    violation(
                            "revisions and versions have no gaps",
                            "watchers reported %s after %s".formatted(event, before),
                            revision,
                            write));
        }
        if (event.exists()) {
            store.put(event.key(), event);
            // Unrecorded calls write the same value more than once.
            Long other =
                    event.value() == 0 || event.key().startsWith(UNRECORDED_PREFIX)
                            ? null
                            : revisionOfValue.putIfAbsent(event.value(), revision);
            if (other != null && other != revision) {
                violations.add(
                        violation(
                                "a write takes effect once",
                                String.format(
                                        Locale.ROOT,
                                        "%s had already been written at revision %d",
                                        event,
                                        other),
                                revision,
                                write));
            }
        } else {
            store.remove(event.key());
        }
    }

    private Violation violation(
            String promise, String text, long revision, @Nullable Operation write) {
        return write == null
                ? Violation.at(log.reportedAt(revision), promise, text)
                : Violation.of(promise, text, write);
    }

    /**
     * Finds the failed call that explains a revision for which there is no successful write, and
     * checks that call. Returns null if a lease ended or the keys are not recorded. If nothing
     * explains the changes, it reports a violation and returns null too.
     */
    private @Nullable Operation findFailedWrite(
            long revision, List<KeyVersion> events, long newestBegin) {
        if (!events.isEmpty() && events.getFirst().key().startsWith(UNRECORDED_PREFIX)) {
            // The calls that write these keys are not in the history.
            return null;
        }
        if (events.isEmpty()) {
            violations.addAt(
                    /* time= */ 0,
                    "a watch reports every change once, in order",
                    "no watcher reported revision " + revision);
            return null;
        }
        KeyVersion first = events.getFirst();
        Integer index =
                first.exists()
                        ? failedPutsByValue.get(first.value())
                        : takeUnknownDeletion(first, revision);
        if (index == null) {
            if (!isEndOfLease(events)) {
                violations.addAt(
                        log.reportedAt(revision),
                        LINEARIZABLE,
                        String.format(
                                Locale.ROOT,
                                "nobody asked for the change at revision %d: %s",
                                revision,
                                events));
            }
            return null;
        }
        Operation write = operations.get(index);
        if (write.outcome() == Outcome.REFUSED) {
            violations.add(
                    "a refused write never takes effect",
                    "it took effect at revision " + revision,
                    write);
        }
        Operation before = realTime.newestBefore(index);
        if (before != null && before.revision() >= revision) {
            violations.add(
                    LINEARIZABLE,
                    String.format(
                            Locale.ROOT,
                            "a write took effect at revision %d, which was seen before it began",
                            revision),
                    before,
                    write);
        }
        countIfLate(write, newestBegin);
        return write;
    }

    /**
     * Counts a write as late if it took effect after its call had ended. A call with a smaller
     * revision began at {@code newestBegin}, so the write took effect after that time.
     */
    private void countIfLate(Operation write, long newestBegin) {
        if (newestBegin > write.end()) {
            lateWrites++;
            lateWriteNanosMax = Math.max(lateWriteNanosMax, newestBegin - write.end());
        }
    }

    /**
     * Finds a deletion of the key whose outcome is unknown and that can have made this revision,
     * and removes it from the candidates. Returns its index; null if there is none. If there are
     * several, any of them will do: each could also explain any later deletion.
     */
    private @Nullable Integer takeUnknownDeletion(KeyVersion event, long revision) {
        Deque<Integer> candidates = failedDeletionsByKey.get(event.key());
        if (candidates == null) {
            return null;
        }
        for (Integer index : candidates) {
            Operation before = realTime.newestBefore(index);
            if (operations.get(index).outcome() == Outcome.UNKNOWN
                    && (before == null || before.revision() < revision)) {
                candidates.remove(index);
                return index;
            }
        }
        return null;
    }

    /** Whether the events only delete keys that all had the same lease. */
    private boolean isEndOfLease(List<KeyVersion> events) {
        long lease = 0;
        for (KeyVersion event : events) {
            KeyVersion before = store.get(event.key());
            if (event.exists() || before == null || before.lease() == 0) {
                return false;
            }
            if (lease != 0 && before.lease() != lease) {
                return false;
            }
            lease = before.lease();
        }
        return true;
    }

    /** Checks rule 3: what a call saw matches {@link #store}. */
    private void checkObservations(Operation operation) {
        for (Observation observation : operation.observations()) {
            String contradiction = observation.contradiction(store);
            if (contradiction != null) {
                violations.add(LINEARIZABLE, contradiction, operation);
            }
        }
    }
}
