package dev.plinth.lab.torture.faults;

import java.util.ArrayList;
import java.util.List;

/**
 * The faults that have been injected in a torture round: into which member, and when. The checks
 * use it to tell which failures a fault explains. Thread-safe.
 */
public final class FaultLog {
    /**
     * A fault that was injected.
     *
     * @param description the description for the report
     * @param begin when it began. All times are nanoseconds since the start of the round
     * @param undoneAt when the tool had undone it, for example by starting the process again;
     *     {@link Long#MAX_VALUE} until then
     * @param end when the tool had also stopped waiting for the member to recover; {@link
     *     Long#MAX_VALUE} until then
     */
    public record Disturbance(
            String member,
            String description,
            Fault.Kind kind,
            long begin,
            long undoneAt,
            long end) {}

    private final List<Disturbance> disturbances = new ArrayList<>();

    /**
     * Records the start of a fault. Returns its number for {@link #recordUndone} and {@link
     * #recordEnd}.
     */
    synchronized int recordBegin(String member, String what, Fault.Kind kind, long time) {
        disturbances.add(new Disturbance(member, what, kind, time, Long.MAX_VALUE, Long.MAX_VALUE));
        return disturbances.size() - 1;
    }

    /** Records that a fault has been undone, although its member may not have recovered yet. */
    synchronized void recordUndone(int number, long time) {
        Disturbance old = disturbances.get(number);
        disturbances.set(
                number,
                new Disturbance(old.member, old.description, old.kind, old.begin, time, old.end));
    }

    /**
     * Records that the tool has stopped waiting for the recovery. Without an earlier {@link
     * #recordUndone}, the fault counts as undone now.
     */
    synchronized void recordEnd(int number, long time) {
        Disturbance old = disturbances.get(number);
        disturbances.set(
                number,
                new Disturbance(
                        old.member,
                        old.description,
                        old.kind,
                        old.begin,
                        Math.min(old.undoneAt, time),
                        time));
    }

    /**
     * Whether any member had a fault during this period. An outage of the backup does not count,
     * because clients must not notice it.
     */
    public synchronized boolean hasFaultBetween(long begin, long end) {
        return disturbances.stream()
                .filter(each -> each.kind != Fault.Kind.BACKUP_OUTAGE)
                .anyMatch(each -> each.begin <= end && each.end >= begin);
    }

    public synchronized List<Disturbance> all() {
        return List.copyOf(disturbances);
    }
}
