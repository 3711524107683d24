package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;

/**
 * Switches a raft node to another set of voters and learners: the stored one at a start, the one in
 * a leader's snapshot, or the result of a committed membership change.
 */
final class Reconfiguration {
    private final Raft raft;

    /** Index of the newest snapshot that replaced the log and the configuration, 0 if none did. */
    private long restoredIndex;

    Reconfiguration(Raft raft) {
        this.raft = raft;
    }

    void restoreConfiguration(ConfState state) {
        ConfChanger.Result restored;
        try {
            restored =
                    ConfChanger.restore(
                            state,
                            raft.log.lastIndex(),
                            raft.config.inflightMessagesMax(),
                            raft.config.inflightBytesMax());
        } catch (ConfChanger.Refused e) {
            throw raft.logger.fatal("unable to restore config %s: %s", state, messageOf(e));
        }
        ConfState active = switchTo(restored);
        if (!active.isEquivalentTo(state)) {
            throw raft.logger.fatal("ConfStates not equivalent: %s and %s", state, active);
        }
    }

    /**
     * Replaces the log and the configuration with those of a leader's snapshot, and forgets the
     * progress of all members.
     */
    void restoreFrom(Snapshot snapshot) {
        raft.log.restore(snapshot);
        restoredIndex = snapshot.index();
        raft.tracker.set(TrackedConfig.EMPTY, new ProgressMap());
        restoreConfiguration(snapshot.metadata().confState());
    }

    private static String messageOf(ConfChanger.Refused e) {
        return String.valueOf(e.getMessage());
    }

    /** Like {@link #applyConfChange}, but skips a change that a newer snapshot already includes. */
    ConfState applyConfChangeAt(long index, ConfChangeV2 change) {
        return U64.le(index, restoredIndex)
                ? raft.tracker.config().toConfState()
                : applyConfChange(change);
    }

    ConfState applyConfChange(ConfChangeV2 change) {
        try {
            ConfChanger changer =
                    new ConfChanger(
                            raft.tracker.config(),
                            raft.tracker.progress(),
                            raft.log.lastIndex(),
                            raft.config.inflightMessagesMax(),
                            raft.config.inflightBytesMax());
            ConfState active = switchTo(changer.apply(change));
            raft.tracing.appliedConfChange(change);
            return active;
        } catch (ConfChanger.Refused e) {
            throw raft.logger.fatal("%s", messageOf(e));
        }
    }

    private ConfState switchTo(ConfChanger.Result result) {
        raft.tracker.set(result.config(), result.progress());
        raft.logger.info("%x switched to configuration %s", raft.id, raft.tracker.config());
        ConfState state = raft.tracker.config().toConfState();
        Progress ownProgress = raft.tracker.progress().get(raft.id);
        if (raft.role != Role.LEADER) {
            return state;
        }
        if (ownProgress == null || ownProgress.isLearner()) {
            if (raft.config.stepDownOnRemoval()) {
                raft.becomeFollower(raft.term, Raft.NONE);
            }
            return state;
        }
        raft.leaderSteps().configurationChanged();
        return state;
    }
}
