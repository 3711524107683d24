package dev.plinth.steward;

import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;

/**
 * Tests which members can store a log entry right now. Before a step such as a restart, the {@link
 * Steward} surveys the members (collects their reports), writes an entry without effect, and
 * surveys them again. This record says which index they must have stored by then.
 *
 * @param index an index that did not exist in the first survey, so a member that has it has stored
 *     something since
 * @param committedIndex what was committed in the first survey
 * @param deadline the deadline for storing the entry, in the steward's time
 */
record WriteProbe(long index, long committedIndex, long deadline) {
    /** Plans the probe that follows a survey. */
    static WriteProbe after(Survey firstSurvey, long deadline) {
        return new WriteProbe(
                firstSurvey.firstUnusedIndex(), firstSurvey.committedIndex(), deadline);
    }

    /**
     * Returns the index that a member must have stored to pass the probe before {@code step}.
     *
     * <p>That is usually {@code index}. The exception lets this member stop or restart when a
     * damaged page has stalled it, since it may then be unable to write the probe. If this member
     * lacks even {@code committedIndex}, it is in no quorum, and its absence costs the cluster
     * nothing. In that case, {@code committedIndex} is enough once the deadline has passed.
     */
    long requiredIndex(Step step, LocalState here, long now) {
        boolean stopsThisMember = step instanceof Step.Restart || step instanceof Step.Stop;
        boolean isInNoQuorum =
                here.storedIndexes().getOrDefault(here.selfId(), 0L) < committedIndex;
        return stopsThisMember && isInNoQuorum && now >= deadline ? committedIndex : index;
    }
}
