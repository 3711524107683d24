package dev.plinth.server.fair;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Counts the running and waiting jobs of one {@link Flow} on one {@link Resource}, for the {@link
 * Scheduler}. The counts include the flows below it, so these states form the same tree as the
 * flows: process, keyspaces, users, connections.
 *
 * <p>Siblings wait in a {@link FairQueue}, and take turns by start-time fair queuing. Each has a
 * <em>tag</em>, a virtual time that grows by the cost of each job that it starts. Tags grow only
 * while some job waits. So a flow does not pay later for what it used alone, and an idle flow earns
 * no credit.
 *
 * <p>Guarded by the scheduler's lock. Call the methods that add, start or remove a job on a
 * connection's state. They pass the change up to the root.
 */
final class FlowState implements Comparable<FlowState> {
    /**
     * Limits how far a tag may be ahead of its siblings' tags, and so how long its flow waits for
     * them to catch up. The largest lead is this factor times the concurrency limit or the job's
     * cost, whichever is larger. {@link FairQueue#overtakingLeadMax} may allow a larger lead.
     */
    private static final int TAG_LEAD_FACTOR_MAX = 4;

    /**
     * A small write may bypass the queue only while its keyspace runs fewer writes than this. A
     * flood of small writes therefore gains little from {@link #fitsBesideLargeWrites}.
     */
    private static final int FEW_WRITES = 4;

    /**
     * A keyspace may always run writes up to this total cost, however small its share is. These
     * writes then share one sync and the same raft messages, which cost far more than a small write
     * itself. Without this, hundreds of keyspaces would each run one write at a time, and the
     * throughput would be lowest under the highest load.
     */
    private static final long GUARANTEED_WRITE_COST = ConcurrencyLimit.COST_MIN / 2;

    final Flow flow;
    final @Nullable FlowState parent;
    final Resource resource;

    long runningCost;
    int running;
    int waiting;

    // The pause that WriteThrottle imposes on a keyspace that floods the member with writes. Other
    // flows do not use these fields.
    boolean isPaused;
    long pauseBeginNanos;
    long pauseEndNanos;

    /** The cost of the keyspace's running writes when the pause began. */
    long runningCostAtPause;

    /** The flow's virtual time. Among waiting siblings, the one with the lowest tag is next. */
    long tag;

    /** The cost of this flow's next job. Valid only while the flow is in its parent's queue. */
    long nextCost;

    private int busyChildren;

    /** The order in which the siblings were queued, which decides between equal tags. */
    private long queueOrder;

    /** The lowest tag with which a child can begin to wait. */
    private long childTagMin;

    private long nextChildOrder;

    // Both are null until something waits. Only a connection has jobs, and only the other flows
    // have waiting children.
    private @Nullable FairQueue childQueue;
    private @Nullable SequencedSet<Job> jobs;

    FlowState(Flow flow, @Nullable FlowState parent, Resource resource) {
        this.flow = flow;
        this.parent = parent;
        this.resource = resource;
    }

    @Override
    public int compareTo(FlowState other) {
        return tag != other.tag
                ? Long.compare(tag, other.tag)
                : Long.compare(queueOrder, other.queueOrder);
    }

    private boolean isBusy() {
        return running + waiting > 0;
    }

    /**
     * This flow's fraction of the resource, if each level is divided equally between the flows that
     * have jobs now and this one.
     */
    double share() {
        return parent == null ? 1 : parent.share() / (parent.busyChildren + (isBusy() ? 0 : 1));
    }

    /**
     * Whether a job fits into this flow's share of the limit. The process and the keyspaces may
     * exceed theirs by one call, so that large calls start too. Users and connections may not,
     * because a client can have any number of them.
     */
    boolean hasRoom(long cost, ConcurrencyLimit limit) {
        if (parent == null) {
            return limit.hasRoom(running, runningCost);
        }
        double room = share() * limit.allowedCost();
        if (flow.level != Flow.KEYSPACE) {
            return runningCost + cost <= room;
        }
        return runningCost < room
                || (resource == Resource.WRITES && runningCost + cost <= GUARANTEED_WRITE_COST);
    }

    /**
     * Whether a new job may start without queuing. This goes up the tree until it finds a flow with
     * room in its share. It fails at the first flow that has waiting jobs or is paused.
     */
    boolean canStartAtOnce(long cost, ConcurrencyLimit limit) {
        return waiting == 0
                && !isPaused
                && (hasRoom(cost, limit) || (parent != null && parent.canStartAtOnce(cost, limit)));
    }

    /**
     * Whether a small write of an idle connection may start at once, because its keyspace is
     * running only a few much larger writes. With many connections, no share of the limit has room
     * for a small write. But it must not wait for a large write, whose client may be slow to send
     * it. This exception does not apply among writes of the same size, so a flood of them cannot
     * use it to escape its keyspace's pause.
     */
    boolean fitsBesideLargeWrites(long cost) {
        if (resource != Resource.WRITES || cost >= Costs.LARGE || isBusy()) {
            return false;
        }
        FlowState keyspace = flow.ancestorAt(Flow.KEYSPACE).state(resource);
        return keyspace.running < FEW_WRITES
                && keyspace.runningCost >= Math.max(Costs.LARGE, FEW_WRITES * cost);
    }

    /**
     * Updates the counts of this flow and its ancestors. A flow enters its parent's queue with its
     * first waiting job, and leaves it with its last.
     *
     * @param runningDelta 1 if a job of this cost begins to run, -1 if it ends, otherwise 0
     * @param waitingDelta 1 if a job begins to wait, -1 if it stops waiting, otherwise 0
     */
    private void updateCounts(int runningDelta, int waitingDelta, long cost) {
        boolean wasBusy = isBusy();
        running += runningDelta;
        runningCost += runningDelta * cost;
        waiting += waitingDelta;
        if (parent == null) {
            return;
        }
        if (wasBusy != isBusy()) {
            parent.busyChildren += wasBusy ? -1 : 1;
        }
        if (waitingDelta > 0 && waiting == 1) {
            tag = Math.max(tag, parent.childTagMin);
            parent.enqueueChild(this);
        } else if (waitingDelta < 0 && waiting == 0) {
            parent.childQueue().remove(this);
        }
        parent.updateCounts(runningDelta, waitingDelta, cost);
    }

    private FairQueue childQueue() {
        if (childQueue == null) {
            childQueue = new FairQueue();
        }
        return childQueue;
    }

    private void enqueueChild(FlowState child) {
        child.queueOrder = nextChildOrder++;
        childQueue().add(child);
    }

    void addRunning(Job job) {
        updateCounts(/* runningDelta= */ 1, /* waitingDelta= */ 0, job.cost);
    }

    void removeRunning(Job job) {
        updateCounts(/* runningDelta= */ -1, /* waitingDelta= */ 0, job.cost);
    }

    /**
     * Removes the running jobs of a closed keyspace from the process's counts. The keyspace must
     * have no waiting jobs.
     */
    void forgetRunningJobs() {
        if (parent != null && isBusy()) {
            parent.running -= running;
            parent.runningCost -= runningCost;
            parent.busyChildren--;
            running = 0;
            runningCost = 0;
        }
    }

    void enqueue(Job job) {
        if (jobs == null) {
            jobs = new LinkedHashSet<>();
        }
        jobs.add(job);
        job.isWaiting = true;
        updateCounts(/* runningDelta= */ 0, /* waitingDelta= */ 1, /* cost= */ 0);
        updateNextCost();
    }

    void dequeue(Job job) {
        Objects.requireNonNull(jobs).remove(job);
        job.isWaiting = false;
        updateCounts(/* runningDelta= */ 0, /* waitingDelta= */ -1, /* cost= */ 0);
        updateNextCost();
    }

    private void updateNextCost() {
        if (parent == null) {
            return;
        }
        long cost = waiting > 0 ? nextJob().cost : nextCost;
        if (cost != nextCost) {
            parent.childQueue().remove(this);
            nextCost = cost;
            parent.childQueue().add(this);
        }
        parent.updateNextCost();
    }

    /**
     * Advances the tags of this flow and its ancestors, for a job that starts while some jobs wait.
     */
    void charge(long cost, ConcurrencyLimit limit) {
        if (parent == null) {
            return;
        }
        FairQueue siblings = parent.childQueue();
        long lowestTag = Math.max(parent.childTagMin, siblings.lowestTag(tag));
        long leadMax =
                Math.max(
                        siblings.overtakingLeadMax(),
                        TAG_LEAD_FACTOR_MAX * Math.max(cost, limit.allowedCost()));
        // The minimum tag advances too. Otherwise, a series of new flows would hold the lowest tag
        // for ever, and starve the rest. It advances at half the pace of the tags, so a new flow
        // with a small job still goes before the large ones.
        parent.childTagMin = lowestTag + cost / (2L * Math.max(1, parent.busyChildren));
        if (waiting > 0) {
            siblings.recordStart(this, cost);
            siblings.remove(this);
            tag = Math.min(tag, lowestTag + leadMax) + cost;
            parent.enqueueChild(this);
        } else {
            tag = Math.clamp(tag, lowestTag, lowestTag + leadMax) + cost;
        }
        parent.charge(cost, limit);
    }

    /**
     * The waiting job of this flow or those below it that should start next. At least one job must
     * be waiting.
     */
    Job nextJob() {
        return jobs != null ? jobs.getFirst() : childQueue().first().nextJob();
    }

    /** Adds the waiting jobs of this flow and those below it to {@code all}. */
    void collectWaiting(List<Job> all) {
        if (jobs != null) {
            all.addAll(jobs);
        }
        listWaitingChildren().forEach(child -> child.collectWaiting(all));
    }

    /** The children that have waiting jobs. */
    List<FlowState> listWaitingChildren() {
        return childQueue == null ? List.of() : childQueue.all();
    }

    int countWaitingChildren() {
        return childQueue == null ? 0 : childQueue.size();
    }
}
