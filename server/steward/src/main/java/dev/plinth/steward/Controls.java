package dev.plinth.steward;

import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import java.util.concurrent.CompletionStage;

/**
 * The interface through which a {@link Steward} reads its member's state, and carries out its
 * steps. Nothing blocks.
 */
public interface Controls {
    /** Returns the member's current state. Any thread. */
    LocalState localState();

    /** Whether a take-over can still fail, which would bring back the old process's flags. */
    default boolean isProvisional() {
        return false;
    }

    /** Completes with whether a linearizable read has passed. */
    CompletionStage<Boolean> confirmQuorum();

    /** Writes an entry that changes nothing. Completes when this member has applied it. */
    CompletionStage<Void> probe();

    /**
     * Returns the keyspaces' raft groups, which can refuse a step that would cost them their
     * quorum.
     */
    DependentGroups dependents();

    /** Carries out a step, and completes with a description of the result for the log. */
    CompletionStage<String> takeStep(Step step);
}
