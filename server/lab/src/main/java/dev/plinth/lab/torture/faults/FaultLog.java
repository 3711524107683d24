package dev.plinth.lab.torture.faults;

import java.util.ArrayList;
import java.util.List;

/**
 * The faults that have been injected in a torture round: into which member, and when. The checks
 * use it to tell which failures a fault explains. Thread-safe.
 */
public final class FaultLog {
    /**
     * A fault that happened.
     *
     * @param begin nanoseconds since the start of the round
     * @param lifted when the tool had undone it, for example by starting the process again; {@link
     *     Long#MAX_VALUE} until then
     * @param end when the tool had also stopped waiting for the member to recover; likewise
     */
    public record Disturbance(
            String member, String what, Fault.Kind kind, long begin, long lifted, long end) {}

    private final List<Disturbance> all = new ArrayList<>();

    /** Records the start of a fault. Returns its number for {@link #ended}. */
    synchronized int began(String member, String what, Fault.Kind kind, long time) {
        all.add(new Disturbance(member, what, kind, time, Long.MAX_VALUE, Long.MAX_VALUE));
        return all.size() - 1;
    }

    synchronized void lifted(int number, long time) {
        Disturbance one = all.get(number);
        all.set(number, new Disturbance(one.member, one.what, one.kind, one.begin, time, one.end));
    }

    synchronized void ended(int number, long time) {
        Disturbance one = all.get(number);
        all.set(
                number,
                new Disturbance(
                        one.member,
                        one.what,
                        one.kind,
                        one.begin,
                        Math.min(one.lifted, time),
                        time));
    }

    /**
     * Whether any member had a fault during this period. An outage of the backup does not count,
     * because clients must not notice it.
     */
    public synchronized boolean isAnyBetween(long begin, long end) {
        return all.stream()
                .filter(each -> each.kind != Fault.Kind.BACKUP_OUTAGE)
                .anyMatch(each -> each.begin <= end && each.end >= begin);
    }

    public synchronized List<Disturbance> all() {
        return List.copyOf(all);
    }
}
