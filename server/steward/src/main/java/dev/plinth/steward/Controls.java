package dev.plinth.steward;

import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import java.util.concurrent.CompletionStage;

/** All that a steward can see of its member, and do with it. Nothing blocks. */
public interface Controls {
    /** Any thread. */
    LocalState look();

    /** Completes with whether a linearizable read has passed. */
    CompletionStage<Boolean> confirmQuorum();

    /** Writes an entry that changes nothing. Completes when this member has applied it. */
    CompletionStage<Void> probe();

    /** The other groups on the members, such as keyspaces. */
    DependentGroups dependents();

    /** Completes with the result, for the log. */
    CompletionStage<String> take(Step step);
}
