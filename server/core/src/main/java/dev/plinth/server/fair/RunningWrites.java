package dev.plinth.server.fair;

import org.jspecify.annotations.Nullable;

/**
 * Lists the running write jobs in the order of their start. The {@link Scheduler} uses it to find
 * writes that have run for too long. The list is intrusive (each job points to its neighbours), so
 * it allocates nothing. Guarded by the scheduler's lock.
 */
final class RunningWrites {
    private @Nullable Job oldest;
    private @Nullable Job newest;

    @Nullable Job oldest() {
        return oldest;
    }

    void add(Job job) {
        job.older = newest;
        if (newest == null) {
            oldest = job;
        } else {
            newest.newer = job;
        }
        newest = job;
    }

    /** Unlinks a job. Does nothing if the job is not in the list. */
    void remove(Job job) {
        Job older = job.older;
        Job newer = job.newer;
        if (older != null) {
            older.newer = newer;
        } else if (job.equals(oldest)) {
            oldest = newer;
        } else {
            return;
        }
        if (newer != null) {
            newer.older = older;
        } else {
            newest = older;
        }
        job.older = null;
        job.newer = null;
    }

    void removeAllOf(Flow keyspace) {
        for (Job job = oldest; job != null; ) {
            Job next = job.newer;
            FlowState state = job.flowState;
            if (state != null && state.flow.ancestorAt(Flow.KEYSPACE).equals(keyspace)) {
                remove(job);
            }
            job = next;
        }
    }
}
