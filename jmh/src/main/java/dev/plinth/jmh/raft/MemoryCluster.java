package dev.plinth.jmh.raft;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Message;
import dev.plinth.raft.Peer;
import dev.plinth.raft.RaftConfig;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Ready;
import dev.plinth.raft.StorageException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Runs a raft leader and its followers on one thread, for benchmarks. Asynchronous storage writes
 * finish at once and messages arrive at once, so only the cost of consensus itself is measured.
 */
final class MemoryCluster {
    /** How many applied entries stay in the log when it is compacted. */
    private static final int ENTRIES_KEPT = 4_096;

    private final List<RawNode> nodes = new ArrayList<>();
    private final List<MemoryStorage> storages = new ArrayList<>();
    private final Deque<Message> inFlight = new ArrayDeque<>();
    private long appliedEntries;

    MemoryCluster(int members) {
        List<Peer> peers = new ArrayList<>();
        for (long id = 1; id <= members; id++) {
            peers.add(new Peer(id, Bytes.EMPTY));
        }
        for (long id = 1; id <= members; id++) {
            MemoryStorage storage = new MemoryStorage();
            RaftConfig config =
                    RaftConfig.of(id, storage, new SplittableRandom(id))
                            .asyncStorageWrites(true)
                            .checkQuorum(true)
                            .preVote(true)
                            .build();
            RawNode node = new RawNode(config);
            try {
                node.bootstrap(peers);
            } catch (RaftException e) {
                throw new IllegalStateException(e);
            }
            storages.add(storage);
            nodes.add(node);
        }
        runUntilIdle();
        try {
            leader().campaign();
        } catch (RaftException e) {
            throw new IllegalStateException(e);
        }
        runUntilIdle();
        if (leader().basicStatus().softState().lead() != 1) {
            throw new IllegalStateException("no leader: " + leader().status());
        }
    }

    /** Member 1, which the constructor makes the leader. */
    RawNode leader() {
        return nodes.get(0);
    }

    RawNode node(int id) {
        return nodes.get(id - 1);
    }

    /** Number of entries applied so far, summed over all members. */
    long appliedEntries() {
        return appliedEntries;
    }

    /** Proposes the entries as one append and runs until all members have applied them. */
    void replicate(List<Entry> entries) {
        try {
            leader().propose(entries);
        } catch (RaftException e) {
            throw new IllegalStateException(e);
        }
        runUntilIdle();
    }

    void runUntilIdle() {
        boolean busy = true;
        while (busy) {
            busy = false;
            for (int i = 0; i < nodes.size(); i++) {
                RawNode node = nodes.get(i);
                while (node.hasReady()) {
                    handleReady(node, storages.get(i), node.ready());
                    busy = true;
                }
            }
            while (!inFlight.isEmpty()) {
                Message message = inFlight.remove();
                step(node((int) message.to()), message);
                busy = true;
            }
        }
    }

    /**
     * Carries out a node's output. The node asks to store and to apply entries with messages to two
     * local addresses, as in etcd's asynchronous storage writes.
     */
    private void handleReady(RawNode node, MemoryStorage storage, Ready ready) {
        List<Message> messages = ready.messages();
        for (int i = 0; i < messages.size(); i++) {
            Message message = messages.get(i);
            if (message.to() == RawNode.LOCAL_APPEND_THREAD) {
                storage.append(message.entries());
                HardState state = message.hardState();
                if (!state.isEmpty()) {
                    storage.setHardState(state);
                }
                respond(node, message);
            } else if (message.to() == RawNode.LOCAL_APPLY_THREAD) {
                apply(node, storage, message.entries());
                respond(node, message);
            } else {
                inFlight.add(message);
            }
        }
    }

    /** Delivers the responses that are attached to a storage request, once that request is done. */
    private void respond(RawNode node, Message message) {
        List<Message> responses = message.responses();
        for (int i = 0; i < responses.size(); i++) {
            Message response = responses.get(i);
            if (response.to() == message.from()) {
                step(node, response);
            } else {
                inFlight.add(response);
            }
        }
    }

    private void apply(RawNode node, MemoryStorage storage, List<Entry> entries) {
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            appliedEntries++;
            if (entry.type() == EntryType.CONF_CHANGE) {
                try {
                    node.applyConfChange(entry.index(), ConfChange.decode(entry.data()));
                } catch (RaftDecodeException e) {
                    throw new IllegalStateException(e);
                }
            }
        }
        long last = entries.get(entries.size() - 1).index();
        if (last - storage.firstIndex() > 2 * ENTRIES_KEPT) {
            try {
                storage.compact(last - ENTRIES_KEPT);
            } catch (StorageException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    static void step(RawNode node, Message message) {
        try {
            node.step(message);
        } catch (RaftException e) {
            throw new IllegalStateException(e);
        }
    }
}
