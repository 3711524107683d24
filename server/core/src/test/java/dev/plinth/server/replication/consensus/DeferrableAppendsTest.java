package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A follower in term 2 has confirmed entry 10. */
final class DeferrableAppendsTest {
    private static final HardState NEW_COMMIT = new HardState(2, 1, 10);

    private final DeferrableAppends deferrable = new DeferrableAppends();

    private static Message.Builder append(HardState state, Message... responses) {
        return Message.of(MessageType.STORAGE_APPEND)
                .hardState(state)
                .responses(List.of(responses));
    }

    private static Message answer(long index) {
        return Message.of(MessageType.APP_RESP).index(index).build();
    }

    private boolean isUrgent(Message.Builder append) {
        return deferrable.recordAndCheckUrgent(append.build());
    }

    @BeforeEach
    void confirm() {
        assertThat(isUrgent(append(new HardState(2, 1, 9), answer(10)))).isTrue();
    }

    @Test
    void newCommitIndexCanWait() {
        assertThat(isUrgent(append(NEW_COMMIT, answer(10)))).isFalse();
    }

    @Test
    void entriesCannotWait() {
        Entry entry = Entry.of(2, 11, EntryType.NORMAL, Bytes.EMPTY);
        assertThat(isUrgent(append(NEW_COMMIT).entries(List.of(entry)))).isTrue();
    }

    @Test
    void newResponseCannotWait() {
        assertThat(isUrgent(append(NEW_COMMIT, answer(10), answer(11)))).isTrue();
    }

    @Test
    void leaderThatAsksAgainIsAnsweredAtOnce() {
        deferrable.recordCommit(10);
        assertThat(isUrgent(append(NEW_COMMIT, answer(10)))).isTrue();
    }

    @Test
    void rejectionCannotWait() {
        Message rejection = Message.of(MessageType.APP_RESP).index(10).reject(true).build();
        assertThat(isUrgent(append(NEW_COMMIT, rejection))).isTrue();
    }

    @Test
    void votesCannotWait() {
        assertThat(isUrgent(append(NEW_COMMIT, Message.of(MessageType.VOTE_RESP).build())))
                .isTrue();
        assertThat(isUrgent(append(new HardState(3, 1, 10)))).isTrue();
        assertThat(isUrgent(append(new HardState(3, 2, 10)))).isTrue();
    }

    @Test
    void sameResponseIsNewToAnotherLeader() {
        assertThat(isUrgent(append(new HardState(3, 0, 9)))).isTrue();
        assertThat(isUrgent(append(new HardState(3, 0, 10), answer(10)))).isTrue();
    }
}
