package dev.plinth.server.fair;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Orders the children of a {@link FlowState} that have waiting jobs, such as the users of one
 * keyspace. Each child has a <i>tag</i>, its virtual time in fair queuing. Whenever the child
 * starts a job, its tag grows by that job's cost. The child with the lowest tag is next.
 *
 * <p>By that rule alone, a client with a few small calls would wait until each of many siblings has
 * made a large one. So jobs are grouped into size classes by cost. A job overtakes one of a higher
 * class if it would finish first in virtual time, which is at tag plus cost. The overtaking jobs
 * may together cost only as much as the larger job, so they cannot starve it.
 *
 * <p>Guarded by the scheduler's lock. Remove a child from the queue before its tag or the cost of
 * its next job changes, because they determine its place.
 */
final class FairQueue {
    /** The lowest cost in each size class. */
    private static final long[] CLASS_COSTS = {
        0, ConcurrencyLimit.COST_MIN, Costs.LARGE, 4 * Costs.LARGE
    };

    /** The children, by the size class of their next job. */
    private final List<NavigableSet<FlowState>> sizeClasses = new ArrayList<>(CLASS_COSTS.length);

    /** The cost of the jobs that have overtaken since a larger job last started. */
    private long overtakingCost;

    FairQueue() {
        while (sizeClasses.size() < CLASS_COSTS.length) {
            sizeClasses.add(new TreeSet<>());
        }
    }

    private static int classOf(long cost) {
        int index = CLASS_COSTS.length - 1;
        while (cost < CLASS_COSTS[index]) {
            index--;
        }
        return index;
    }

    void add(FlowState child) {
        sizeClasses.get(classOf(child.nextCost)).add(child);
    }

    void remove(FlowState child) {
        sizeClasses.get(classOf(child.nextCost)).remove(child);
    }

    private @Nullable FlowState headOf(int sizeClass) {
        NavigableSet<FlowState> children = sizeClasses.get(sizeClass);
        return children.isEmpty() ? null : children.first();
    }

    /**
     * The child with the lowest tag in this size class and the higher ones; null if they are all
     * empty.
     */
    private @Nullable FlowState lowestTagChildFrom(int sizeClass) {
        FlowState due = null;
        for (int i = sizeClass; i < sizeClasses.size(); i++) {
            FlowState head = headOf(i);
            if (head != null && (due == null || head.compareTo(due) < 0)) {
                due = head;
            }
        }
        return due;
    }

    /** Returns the child whose job should start next. The queue must not be empty. */
    FlowState first() {
        FlowState due = Objects.requireNonNull(lowestTagChildFrom(0));
        if (overtakingCost >= due.nextCost) {
            return due;
        }
        FlowState first = due;
        for (int i = classOf(due.nextCost) - 1; i >= 0; i--) {
            FlowState head = headOf(i);
            if (head != null && head.tag + head.nextCost < first.tag + first.nextCost) {
                first = head;
            }
        }
        return first;
    }

    /**
     * Keeps count of overtaking. Call this when a job of a child in the queue starts, before the
     * child's tag grows.
     */
    void recordStart(FlowState child, long cost) {
        int sizeClass = classOf(cost);
        FlowState larger = lowestTagChildFrom(sizeClass + 1);
        if (larger != null && child.compareTo(larger) > 0) {
            overtakingCost += cost;
        } else if (larger == null || sizeClass > 0) {
            // No larger job waits, or this job is above the smallest class and has overtaken
            // nobody.
            overtakingCost = 0;
        }
    }

    /** The lowest tag in the queue, or the given tag if that is lower. */
    long lowestTag(long tag) {
        FlowState due = lowestTagChildFrom(0);
        return due == null ? tag : Math.min(tag, due.tag);
    }

    /**
     * How far a tag can get ahead by overtaking: the cost of the next job in the highest occupied
     * size class, or 0 if only the smallest class has jobs.
     */
    long overtakingLeadMax() {
        for (int i = sizeClasses.size() - 1; i > 0; i--) {
            FlowState head = headOf(i);
            if (head != null) {
                return head.nextCost;
            }
        }
        return 0;
    }

    int size() {
        int size = 0;
        for (int i = 0; i < sizeClasses.size(); i++) {
            size += sizeClasses.get(i).size();
        }
        return size;
    }

    List<FlowState> all() {
        List<FlowState> all = new ArrayList<>();
        sizeClasses.forEach(all::addAll);
        return all;
    }
}
