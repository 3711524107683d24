package dev.plinth.server.sim;

import dev.plinth.raft.Entry;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether an entry is durable on a majority of the voters. Membership changes, and an entry
 * may be acknowledged under an older configuration, so the last few ones count.
 */
public final class Quorums {
    private static final int REMEMBERED = 4;

    private final Map<Long, LogRecord> logs = new HashMap<>();
    private final Deque<List<Long>> voters = new ArrayDeque<>();
    private ClusterView newest = new ClusterView(new TreeMap<>(), Set.of(), null, null);
    private long newestIndex = -1;
    private final Map<Long, ClusterView> viewByIndex = new HashMap<>();

    /** Registers a member's log. It stays registered after the member is gone. */
    public void has(long memberId, LogRecord log) {
        logs.put(memberId, log);
    }

    /** Records the membership that a member has after applying an index. */
    void applied(long index, ClusterView view) {
        if (index <= newestIndex) {
            return;
        }
        newestIndex = index;
        newest = view;
        List<Long> now = view.confState().voters();
        if (!now.equals(voters.peekLast())) {
            voters.addLast(now);
            if (voters.size() > REMEMBERED) {
                voters.removeFirst();
            }
        }
    }

    /** Checks that all members have the same members after the same entry. */
    void requireAgreement(int member, long index, ClusterView view) {
        ClusterView first = viewByIndex.putIfAbsent(index, view);
        if (first != null && !first.members().equals(view.members())) {
            throw new Violation(
                    "members",
                    "after entry %d, member %d has %s instead of %s"
                            .formatted(index, member, view.list(), first.list()));
        }
    }

    /** Membership as of the last entry that any member has applied. */
    public ClusterView newest() {
        return newest;
    }

    /** Index of the last entry that any member has applied. */
    long newestIndex() {
        return newestIndex;
    }

    /** Whether an entry would survive on a majority if all members lost power now. */
    public boolean isDurable(Entry entry) {
        return voters.stream().anyMatch(of -> 2 * holders(of, entry) > of.size());
    }

    private long holders(List<Long> of, Entry entry) {
        return of.stream().filter(id -> isDurable(logs.get(id), entry)).count();
    }

    private static boolean isDurable(@Nullable LogRecord log, Entry entry) {
        return log != null && log.isDurable(entry);
    }
}
