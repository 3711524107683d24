package dev.plinth.steward;

import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;

/**
 * A test of which members can store a log entry right now. The {@link Steward} writes an entry
 * without effect between its two surveys before a step, and this record says which index the
 * members must then have.
 *
 * @param index an index that did not exist in the first survey, so a member that has it has stored
 *     something since
 * @param committedIndex what was committed in the first survey
 * @param until the deadline for storing the entry, in the steward's time
 */
record WriteProbe(long index, long committedIndex, long until) {
    /** Plans the probe that follows a survey. */
    static WriteProbe after(Survey first, long until) {
        return new WriteProbe(first.nextIndex(), first.committedIndex(), until);
    }

    /**
     * Returns the index that a member must have stored to count for a step.
     *
     * <p>A member that a damaged page has stalled may be unable to get an entry into the log. If it
     * still lacks what was committed before, it is in no quorum, and its own stop or restart costs
     * the cluster nothing. So after the deadline, the others only need {@code committedIndex} for
     * these two steps.
     */
    long required(Step step, LocalState here, long now) {
        boolean stopsThisMember = step instanceof Step.Restart || step instanceof Step.Stop;
        boolean isInNoQuorum =
                here.storedIndexes().getOrDefault(here.selfId(), 0L) < committedIndex;
        return stopsThisMember && isInNoQuorum && now >= until ? committedIndex : index;
    }
}
