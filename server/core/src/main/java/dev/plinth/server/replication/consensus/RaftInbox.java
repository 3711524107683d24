package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.agent.MpscQueue;
import dev.plinth.server.observability.Log;
import java.util.List;

/**
 * Passes work from any thread to the raft node, and makes sure that the {@link RaftLoop} runs a
 * <em>turn</em> (one iteration) for it. A {@link TurnPolicy} decides which thread runs that turn.
 * The commands run in the order in which they were added.
 */
final class RaftInbox {
    private static final int COMMANDS_MAX = 1 << 16;

    /**
     * Beyond this, messages from peers are rejected, to leave room for the reports of the log
     * writer and the apply loop.
     */
    private static final int PEER_COMMANDS_MAX = COMMANDS_MAX / 2;

    /** A task that uses the node, in a turn of the raft loop. */
    interface Command {
        void run(RawNode node) throws RaftException;
    }

    private final RawNode node;
    private final Log log;

    /**
     * Holds three kinds of elements: a {@link Command}, a {@link Message} for an append that is
     * stored, and a list of applied entries.
     */
    private final MpscQueue<Object> commands = new MpscQueue<>(COMMANDS_MAX);

    private volatile AgentWaker waker = () -> {};
    private volatile TurnPolicy policy = TurnPolicy.CLUSTER;

    RaftInbox(RawNode node, Log log) {
        this.node = node;
        this.log = log;
    }

    void setWaker(AgentWaker newWaker) {
        waker = newWaker;
    }

    TurnPolicy policy() {
        return policy;
    }

    /**
     * Chooses the {@link TurnPolicy} for a new status, by whether this member is the leader and
     * only member.
     */
    void updateTurnPolicy(RaftStatus status) {
        policy = status.soleLeaderTerm() == 0 ? TurnPolicy.CLUSTER : TurnPolicy.ALONE;
    }

    /** Wakes the loop's own thread. */
    void wake() {
        waker.wake();
    }

    /** Arranges a turn for a request that waits in another queue. */
    void requestArrived() {
        policy.requestArrived(waker);
    }

    /** Adds a command that must not be lost. */
    void add(Command command) {
        put(command);
        wake();
    }

    /** Reports an append that is durable. Call {@link #endStoredBatch} after the last one. */
    void stored(Message append) {
        put(append);
    }

    /** Arranges a turn for the appends that {@link #stored} has reported. */
    void endStoredBatch() {
        policy.stored(waker);
    }

    /**
     * Reports applied entries, and may run the turn within this call. The caller must hold no lock.
     */
    void applied(List<Entry> entries) {
        put(entries);
        policy.applied(waker);
    }

    /** Adds a peer's messages. Returns false if too much is waiting. */
    boolean offerFromPeer(Command command) {
        if (commands.size() >= PEER_COMMANDS_MAX || !commands.offer(command)) {
            return false;
        }
        requestArrived();
        return true;
    }

    /**
     * Adds a command that may be lost, because raft does not need it or it will be repeated. A full
     * inbox drops it.
     */
    void addIfRoom(Command command) {
        if (commands.offer(command)) {
            wake();
        }
    }

    private void put(Object command) {
        if (!commands.offer(command)) {
            throw new IllegalStateException("the raft loop's inbox is full: " + commands.size());
        }
    }

    /** Runs the waiting commands and returns their number. Only for the raft loop. */
    @SuppressWarnings("unchecked")
    int runAll(RaftOutput output) {
        int done = 0;
        for (Object next = commands.poll(); next != null; next = commands.poll()) {
            try {
                if (next instanceof Message append) {
                    output.onStored(append);
                } else if (next instanceof Command command) {
                    command.run(node);
                } else {
                    node.output().applied((List<Entry>) next);
                }
            } catch (RaftException e) {
                log.debug("command refused", "error", e.getMessage());
            }
            done++;
        }
        return done;
    }

    /** Passes a message to raft. Only a running {@link Command} may call this. */
    void step(Message message) {
        try {
            node.step(message);
        } catch (RaftException e) {
            log.debug("message refused", "error", e.getMessage());
        }
    }
}
