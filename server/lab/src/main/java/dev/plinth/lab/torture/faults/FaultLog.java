package dev.plinth.lab.torture.faults;

import java.util.ArrayList;
import java.util.List;

/** The faults that have happened: to which member, and when. Thread-safe. */
public final class FaultLog {
    /**
     * A fault that happened.
     *
     * @param begin nanoseconds since the start of the round
     * @param end on the same clock; {@link Long#MAX_VALUE} while it lasts
     */
    public record Disturbance(String member, String what, Fault.Kind kind, long begin, long end) {}

    private final List<Disturbance> all = new ArrayList<>();

    /** Records the start of a fault. Returns its number for {@link #ended}. */
    synchronized int began(String member, String what, Fault.Kind kind, long time) {
        all.add(new Disturbance(member, what, kind, time, Long.MAX_VALUE));
        return all.size() - 1;
    }

    synchronized void ended(int number, long time) {
        Disturbance one = all.get(number);
        all.set(number, new Disturbance(one.member, one.what, one.kind, one.begin, time));
    }

    /** Whether any member had a fault during this period. Clients must not notice the backup's. */
    public synchronized boolean isAnyBetween(long begin, long end) {
        return all.stream()
                .filter(each -> each.kind != Fault.Kind.BACKUP_OUTAGE)
                .anyMatch(each -> each.begin <= end && each.end >= begin);
    }

    public synchronized List<Disturbance> all() {
        return List.copyOf(all);
    }
}
