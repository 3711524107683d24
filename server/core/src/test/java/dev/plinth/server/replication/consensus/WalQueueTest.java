package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class WalQueueTest {
    private static final long LEADER = 2;

    private final WalQueue queue = new WalQueue();

    @BeforeEach
    void makeQueueLong() {
        for (int i = 0; i < WalQueue.MERGE_FROM; i++) {
            queue.add("earlier work");
        }
    }

    private static Entry entry(long term, long index) {
        return Entry.of(term, index, EntryType.NORMAL, Bytes.utf8("x"));
    }

    private static Message ack(long term, long index) {
        return Message.of(MessageType.APP_RESP).to(LEADER).term(term).index(index).build();
    }

    private static Message append(long term, long index, Message response) {
        return Message.of(MessageType.STORAGE_APPEND)
                .hardState(new HardState(term, LEADER, index - 1))
                .index(index)
                .logTerm(term)
                .entries(List.of(entry(term, index)))
                .responses(List.of(response))
                .build();
    }

    private List<Object> rest() {
        List<Object> all = new ArrayList<>();
        while (!queue.isEmpty()) {
            all.add(queue.poll());
        }
        return all.subList(WalQueue.MERGE_FROM, all.size());
    }

    @Test
    void appendsAndCommitsOfOneTermBecomeOneAppend() {
        queue.add(append(1, 7, ack(1, 7)));
        queue.add(append(1, 8, ack(1, 8)));
        queue.add(append(1, 9, ack(1, 6)));
        queue.add(new HardState(1, LEADER, 9));

        assertThat(rest())
                .singleElement()
                .isInstanceOfSatisfying(
                        Message.class,
                        merged -> {
                            assertThat(merged.entries())
                                    .containsExactly(entry(1, 7), entry(1, 8), entry(1, 9));
                            assertThat(merged.index()).isEqualTo(9);
                            assertThat(merged.commit()).isEqualTo(9);
                            assertThat(merged.responses())
                                    .extracting(Message::index)
                                    .containsExactly(8L);
                        });
    }

    @Test
    void otherWorkKeepsItsPlace() {
        Message rejection = ack(1, 20).toBuilder().reject(true).build();
        List<Object> work =
                List.of(
                        append(1, 7, ack(1, 7)),
                        "a sync",
                        append(1, 8, ack(1, 8)),
                        append(1, 9, rejection),
                        append(1, 10, ack(1, 10)),
                        append(2, 11, ack(2, 11)),
                        append(2, 11, ack(2, 11)),
                        new HardState(3, LEADER, 10));
        work.forEach(queue::add);

        assertThat(rest()).hasToString(work.toString());
    }
}
