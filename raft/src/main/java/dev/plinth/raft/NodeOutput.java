package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Tells the application what a raft node needs it to store, send and apply. It replaces {@link
 * Ready} for a node with {@link RaftConfig#asyncStorageWrites}, and hands out the work piece by
 * piece. The rules are the same as for a Ready, but the node and its workers exchange no responses
 * and share no lists of messages, so a small batch makes only a few objects.
 *
 * <p>While {@link RawNode#hasReady}, call all methods named {@code take...}, in the order in which
 * they are declared here, and give the node no input in between. Only for the thread that owns the
 * node. All returned objects are immutable.
 */
public final class NodeOutput {
    private final Raft raft;
    private SoftState takenSoftState;
    private HardState takenHardState;
    private boolean appliesUnstored;
    private boolean isDiskSlow;

    NodeOutput(Raft raft, SoftState softState, HardState hardState) {
        this.raft = raft;
        this.takenSoftState = softState;
        this.takenHardState = hardState;
    }

    /**
     * Lets {@link #takeCommitted} return entries that a majority has stored, but this member has
     * not, so that a slow disk here delays nothing. The application must then keep the effects of
     * an entry from its own disk until that entry is stored, and must not compact its {@link
     * RaftStorage} beyond {@link RawNode#storedIndex}. After a crash, it may have applied less than
     * before.
     */
    public void allowApplyingUnstored() {
        appliesUnstored = true;
    }

    /**
     * Whether committed entries may be applied now although they are not stored. That needs {@link
     * #allowApplyingUnstored}, and two more conditions.
     *
     * <p>The stored log must end in the current term. All that is missing on the disk then follows
     * its last entry, so the last stored index tells the application which entries the disk has.
     * Otherwise, the disk could have an older leader's entries at the same indexes.
     *
     * <p>No change of the configuration may wait to be stored. A member that forgets one in a crash
     * could count a wrong quorum.
     */
    public boolean canApplyUnstored() {
        return appliesUnstored
                && !raft.log.unstable().mayHaveConfChange()
                && isStoredUpToThisTerm();
    }

    private boolean isStoredUpToThisTerm() {
        return raft.followerShortcuts.storedIndexInTerm() != 0;
    }

    /**
     * Says whether this member's disk has been slow lately. While it is, a follower that
     * {@linkplain #canApplyUnstored can apply unstored entries} reports its applied index in its
     * responses to heartbeats, as their commit index. The leader then sends it each new commit
     * index, and no longer counts the applied entries as in flight. etcd ignores that field. If
     * this member leads and hands over, its successor campaigns only once a majority can vote.
     */
    public void setDiskSlow(boolean isSlow) {
        isDiskSlow = isSlow;
    }

    boolean hidesSlowDisk() {
        return appliesUnstored && isDiskSlow;
    }

    /**
     * The commit index for a response to a heartbeat; 0 for none. It ends at the applied entries,
     * so that the leader stops sending when the application can take no more.
     */
    long commitToReport() {
        return isDiskSlow && canApplyUnstored() ? raft.log.applied() : 0;
    }

    /** Whether entries that are not stored are committed, and may be applied. */
    private boolean hasUnstoredToApply() {
        return U64.gt(raft.log.committed(), raft.log.storedIndex()) && canApplyUnstored();
    }

    boolean hasAny() {
        return !raft.messages().isEmpty()
                || hasAppend()
                || raft.log.committed() != takenHardState.commit()
                || raft.log.hasNextCommitted(hasUnstoredToApply())
                || hasNewSoftState()
                || !raft.readStates().isEmpty();
    }

    private boolean hasNewSoftState() {
        return raft.lead != takenSoftState.lead() || raft.role != takenSoftState.role();
    }

    private boolean hasAppend() {
        return raft.log.unstable().hasNextEntries()
                || !raft.messagesAfterAppend().isEmpty()
                || raft.term != takenHardState.term()
                || raft.vote != takenHardState.vote()
                || raft.log.nextUnstableSnapshot() != null;
    }

    /** The role and the leader; null if they are unchanged. */
    public @Nullable SoftState takeSoftState() {
        if (!hasNewSoftState()) {
            return null;
        }
        takenSoftState = raft.softState();
        return takenSoftState;
    }

    /** The confirmed reads. */
    public List<ReadState> takeReadStates() {
        return take(raft.readStates());
    }

    private static <T> List<T> take(List<T> collected) {
        List<T> taken =
                switch (collected.size()) {
                    case 0 -> List.of();
                    case 1 -> List.of(collected.getFirst());
                    default -> List.copyOf(collected);
                };
        collected.clear();
        return taken;
    }

    /**
     * A {@link MessageType#STORAGE_APPEND} for the worker that stores the log; null if there is
     * none. It has the hard state even if that is unchanged. Once it is stored, call {@link
     * #stored} instead of delivering its {@link Message#responses}.
     */
    public @Nullable Message takeAppend() {
        if (!hasAppend()) {
            return null;
        }
        UnstableLog unstable = raft.log.unstable();
        takenHardState = raft.hardState();
        Message.Builder append =
                raft.reuseBuilder(MessageType.STORAGE_APPEND)
                        .to(RawNode.LOCAL_APPEND_THREAD)
                        .from(raft.id)
                        .hardState(takenHardState)
                        .entries(unstable.nextEntries())
                        .snapshot(raft.log.nextUnstableSnapshot())
                        .responses(take(raft.messagesAfterAppend()));
        if (unstable.hasEntries()) {
            // Name the last entry of the log even if this write has no entries. The unstable
            // entries may have been written in an earlier term, and the node ignores the
            // confirmation of such a write.
            append.index(raft.log.lastIndex()).logTerm(raft.log.lastTerm());
        }
        unstable.acceptInProgress();
        return append.buildAndClear();
    }

    /**
     * Returns the hard state if only its commit index is left to store; otherwise null. Store it
     * after the earlier appends. It needs neither a sync nor a call of {@link #stored}.
     */
    public @Nullable HardState takeCommit() {
        if (raft.log.committed() == takenHardState.commit() || hasAppend()) {
            return null;
        }
        takenHardState = raft.hardState();
        return takenHardState;
    }

    /**
     * The committed entries to apply. This member has already stored them, unless {@link
     * #allowApplyingUnstored} was called. Call {@link #applied} afterwards.
     */
    public List<Entry> takeCommitted() {
        boolean allowUnstable = hasUnstoredToApply();
        List<Entry> entries = raft.log.nextCommitted(allowUnstable);
        if (!entries.isEmpty()) {
            raft.log.acceptApplying(
                    entries.getLast().index(), EntryList.encodedSize(entries), allowUnstable);
        }
        return entries;
    }

    /** Adds to {@code outgoing} the messages that may be sent to other members at once. */
    public void takeMessages(List<Message> outgoing) {
        List<Message> messages = raft.messages();
        for (int i = 0; i < messages.size(); i++) {
            outgoing.add(messages.get(i));
        }
        messages.clear();
    }

    /**
     * Reports that an append is on stable storage, and visible in the node's {@link RaftStorage}.
     * Report appends in their order.
     *
     * @param outgoing receives the messages to other members that have waited for it
     */
    public void stored(Message append, List<Message> outgoing) {
        List<Message> responses = append.responses();
        for (int i = 0; i < responses.size(); i++) {
            Message response = responses.get(i);
            if (response.to() != raft.id) {
                outgoing.add(response);
            } else if (raft.progressOf(raft.id) != null) {
                stepOwnVote(response);
            }
        }
        Snapshot snapshot = append.snapshot();
        if (append.term() != raft.term) {
            // Do not count the entries as stored: a write of a later term may be about to replace
            // them.
            if (snapshot != null) {
                raft.appliedSnapshot(snapshot);
            }
        } else if (append.index() != 0 || snapshot != null) {
            if (raft.role == Role.LEADER && append.index() != 0) {
                raft.leaderSteps().acknowledgeOwnEntries(append.index());
            }
            raft.handleStored(append);
            raft.advanceShortcuts(); // a follower may now commit entries or complete reads
        }
    }

    /** Delivers a candidate's vote for itself, which had to wait until it was stored. */
    private void stepOwnVote(Message vote) {
        try {
            raft.step(vote);
        } catch (RaftException e) {
            throw new AssertionError(e);
        }
    }

    /** Reports that a result of {@link #takeCommitted} is applied. Report them in their order. */
    public void applied(List<Entry> entries) {
        raft.handleApplied(entries);
        raft.advanceShortcuts();
    }
}
