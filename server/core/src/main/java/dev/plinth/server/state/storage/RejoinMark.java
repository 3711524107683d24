package dev.plinth.server.state.storage;

import dev.plinth.walio.io.Disk;
import java.io.IOException;

/**
 * A file that marks a repair in progress, in which a damaged member leaves the cluster and joins it
 * again. The file is created once the cluster has agreed to let this member rejoin with a new id,
 * and is deleted when the repair ends. After a crash, the next start continues the repair. The
 * file's name says whether the member was a voter before, and should become one again. Not
 * thread-safe.
 */
public final class RejoinMark {
    private final MarkFile voter;
    private final MarkFile learner;

    /** The mark in a member's directory. */
    public RejoinMark(Disk disk, DataDir dir) {
        this.voter = new MarkFile(disk, dir.member(), "rejoining");
        this.learner = new MarkFile(disk, dir.member(), "rejoining-learner");
    }

    /** Whether a repair has begun and not ended. */
    public boolean isSet() throws IOException {
        return wasVoter() || learner.isSet();
    }

    /** Whether the member was a voter before. */
    public boolean wasVoter() throws IOException {
        return voter.isSet();
    }

    /**
     * Creates the mark. Durable on return. An existing mark keeps its type and reason but is
     * written again, because the process that created it may have failed to make it durable.
     */
    public void set(boolean wasLearner, String reason) throws IOException {
        if (voter.isSet()) {
            voter.set(voter.text());
        } else if (learner.isSet()) {
            learner.set(learner.text());
        } else {
            (wasLearner ? learner : voter).set(reason);
        }
    }

    /** Deletes the mark at the end of the repair. Durable on return. */
    public void clear() throws IOException {
        voter.clear();
        learner.clear();
    }
}
