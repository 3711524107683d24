package dev.plinth.server.autopilot;

import java.util.List;
import java.util.concurrent.CompletionStage;

/** All that the autopilot can see and do. Nothing blocks, and every stage ends. */
interface Controls {
    Situation look();

    /** This member's report. Any thread. */
    Report report(boolean isBusy, long syncNanos, List<String> notes);

    /** Confirms the quorum, and then asks all other members for their reports. */
    CompletionStage<ClusterSurvey> survey();

    /**
     * Defragments this member's database. Completes with the new size of the file.
     *
     * @param isUrgent whether to go at full speed, and not give way to clients
     */
    CompletionStage<Long> defragment(boolean isUrgent);

    /** Deactivates the NOSPACE alarms of these members. */
    CompletionStage<Void> liftNoSpace(List<Long> memberIds);

    /** Makes this learner a voter. */
    CompletionStage<Void> promoteSelf();

    /** Completes with a text that names the prefixes that take the most space. */
    CompletionStage<String> largestPrefixes();

    CompletionStage<Void> transferLeadership(long targetId);
}
