package dev.plinth.testing.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Message;
import dev.plinth.raft.Peer;
import dev.plinth.raft.RaftConfig;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Ready;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class RaftExampleTest {
    static final class Counter {
        final MemoryStorage storage = new MemoryStorage();
        final RawNode node;
        long value;

        Counter(long id, List<Peer> peers) throws RaftException {
            node = new RawNode(RaftConfig.of(id, storage, new Random(id)).preVote(true).build());
            node.bootstrap(peers);
        }

        void add(long amount) throws RaftException {
            node.propose(ByteBuffer.allocate(8).putLong(amount).array());
        }

        void work(Queue<Message> network) throws RaftDecodeException {
            while (node.hasReady()) {
                Ready ready = node.ready();
                storage.append(ready.entries());
                if (ready.hardState() != null) {
                    storage.setHardState(ready.hardState());
                }
                network.addAll(ready.messages());
                for (Entry entry : ready.committedEntries()) {
                    apply(entry);
                }
                node.advance();
            }
        }

        void apply(Entry entry) throws RaftDecodeException {
            byte[] data = entry.data().toArray();
            if (entry.type() == EntryType.CONF_CHANGE) {
                node.applyConfChange(entry.index(), ConfChange.decode(data, 0, data.length));
            } else if (data.length > 0) { // a new leader appends an empty entry
                value += ByteBuffer.wrap(data).getLong();
            }
        }
    }

    @Test
    void threeNodesCountTheSame() throws Exception {
        List<Peer> peers =
                LongStream.of(1, 2, 3).mapToObj(id -> new Peer(id, Bytes.EMPTY)).toList();
        List<Counter> counters = new ArrayList<>();
        for (Peer peer : peers) {
            counters.add(new Counter(peer.id(), peers));
        }
        run(counters, 50); // long enough for an election

        counters.get(0).add(40);
        counters.get(2).add(2);
        run(counters, 1);
        assertThat(counters).extracting(counter -> counter.value).containsExactly(42L, 42L, 42L);
    }

    static void run(List<Counter> counters, int ticks) throws Exception {
        Queue<Message> network = new ArrayDeque<>();
        for (int tick = 0; tick < ticks; tick++) {
            for (Counter counter : counters) {
                counter.node.tick();
                counter.work(network);
            }
            while (!network.isEmpty()) {
                Message message = network.remove();
                Counter receiver = counters.get((int) message.to() - 1);
                receiver.node.step(message);
                receiver.work(network);
            }
        }
    }
}
