package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A set of alarms, in the order in which they were added. A client can raise an alarm for any
 * member ID, so there may be many, and only {@link #list} goes through them. Thread-safe.
 */
final class ActiveAlarms {
    /** It is comparable, so that IDs with the same hash code do not slow down the map. */
    private record Key(long memberId, int type) implements Comparable<Key> {
        private static final Comparator<Key> ORDER =
                Comparator.comparingLong(Key::memberId).thenComparingInt(Key::type);

        static Key of(AlarmMember alarm) {
            return new Key(alarm.getMemberID(), alarm.getAlarmValue());
        }

        @Override
        public int compareTo(Key other) {
            return ORDER.compare(this, other);
        }
    }

    private final Map<Key, AlarmMember> alarms = new LinkedHashMap<>();
    private final Map<Integer, Integer> countsByType = new ConcurrentHashMap<>();

    /** The result of {@link #list}; null after a change. */
    private volatile @Nullable List<AlarmMember> listed;

    /** Returns false if the alarm was active already. */
    synchronized boolean add(AlarmMember alarm) {
        boolean isNew = alarms.putIfAbsent(Key.of(alarm), alarm) == null;
        if (isNew) {
            count(alarm, 1);
        }
        return isNew;
    }

    /** Returns false if the alarm was not active. */
    synchronized boolean remove(AlarmMember alarm) {
        boolean wasActive = alarms.remove(Key.of(alarm)) != null;
        if (wasActive) {
            count(alarm, -1);
        }
        return wasActive;
    }

    private void count(AlarmMember alarm, int added) {
        countsByType.merge(alarm.getAlarmValue(), added, (a, b) -> a + b == 0 ? null : a + b);
        listed = null;
    }

    /** Every write asks this, so it takes no lock and allocates nothing. */
    boolean contains(AlarmType type) {
        return countsByType.containsKey(type.getNumber());
    }

    boolean contains(AlarmType type, long memberId) {
        if (!contains(type)) {
            return false;
        }
        synchronized (this) {
            return alarms.containsKey(new Key(memberId, type.getNumber()));
        }
    }

    List<AlarmMember> list() {
        List<AlarmMember> known = listed;
        return known == null ? listAnew() : known;
    }

    private synchronized List<AlarmMember> listAnew() {
        List<AlarmMember> all = List.copyOf(alarms.values());
        listed = all;
        return all;
    }
}
