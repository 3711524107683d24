package dev.plinth.server.fair;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * The children of an {@link Account} that wait. The one with the lowest tag is next.
 *
 * <p>By that rule alone, a client with a few small calls would wait until each of many siblings has
 * made a large one. So a small ticket overtakes a large one if it would end with the lower tag.
 * Those that overtake may together cost as much as the large one, so they cannot starve it.
 *
 * <p>Guarded by the scheduler's lock. Take a child out before its tag or next cost changes.
 */
final class Line {
    // By the cost of the child's next ticket.
    private final NavigableSet<Account> small = new TreeSet<>();
    private final NavigableSet<Account> large = new TreeSet<>();

    /** The cost of the small tickets that have overtaken since a large one started. */
    private long overtakingCost;

    void add(Account child) {
        setOf(child).add(child);
    }

    void remove(Account child) {
        setOf(child).remove(child);
    }

    private NavigableSet<Account> setOf(Account child) {
        return child.nextCost < Window.COST_MIN ? small : large;
    }

    /** The line must not be empty. */
    Account first() {
        if (small.isEmpty() || large.isEmpty()) {
            return small.isEmpty() ? large.first() : small.first();
        }
        Account quick = small.first();
        Account slow = large.first();
        boolean overtakes =
                overtakingCost < slow.nextCost
                        && quick.tag + quick.nextCost < slow.tag + slow.nextCost;
        return overtakes || quick.compareTo(slow) < 0 ? quick : slow;
    }

    /** Call this when a ticket of a child in the line starts, before its tag grows. */
    void starts(Account child, long cost) {
        if (large.isEmpty() || cost >= Window.COST_MIN) {
            overtakingCost = 0;
        } else if (child.compareTo(large.first()) > 0) {
            overtakingCost += cost;
        }
    }

    /** The lowest of the tags in the line and this one. */
    long lowestTag(long tag) {
        long lowest = small.isEmpty() ? tag : Math.min(tag, small.first().tag);
        return large.isEmpty() ? lowest : Math.min(lowest, large.first().tag);
    }

    /** How far a tag can get ahead by overtaking. */
    long lead() {
        return large.isEmpty() ? 0 : large.first().nextCost;
    }

    int size() {
        return small.size() + large.size();
    }

    List<Account> all() {
        List<Account> all = new ArrayList<>(small);
        all.addAll(large);
        return all;
    }
}
