package dev.plinth.server.state.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.WireForm;
import dev.plinth.walio.SnapshotMark;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class LoggedMembersTest {
    private static final long OWNER = 9;
    private static final List<Entry> LOG = List.of(adding(1, 1), adding(2, 2), adding(3, OWNER));

    private static Entry adding(long index, long member) {
        byte[] change = ConfChange.of(ConfChangeType.ADD_NODE, member).toBytes(WireForm.V3_7);
        return Entry.of(1, index, EntryType.CONF_CHANGE, Bytes.wrap(change));
    }

    private static LoggedMembers snapshotOf(Long... voters) throws RaftDecodeException {
        byte[] state = ConfState.of(List.of(voters), List.of()).toBytes(WireForm.V3_7);
        return LoggedMembers.upTo(50, new SnapshotMark(50, 1, state), List.of());
    }

    @Test
    void aNewMemberMayStopBeforeItHasAppliedItsOwnAddition() throws RaftDecodeException {
        assertThat(
                        LoggedMembers.upTo(2, SnapshotMark.START, LOG)
                                .isDatabaseFromBeforeJoin(OWNER, Set.of(1L, 2L)))
                .isTrue();
        assertThat(snapshotOf(1L, 2L).isDatabaseFromBeforeJoin(OWNER, Set.of(1L, 2L))).isTrue();
    }

    @Test
    void afterThatTheDatabaseMustKnowIt() throws RaftDecodeException {
        assertThat(
                        LoggedMembers.upTo(3, SnapshotMark.START, LOG)
                                .isDatabaseFromBeforeJoin(OWNER, Set.of(1L, 2L)))
                .isFalse();
        assertThat(snapshotOf(1L, OWNER).isDatabaseFromBeforeJoin(OWNER, Set.of(1L))).isFalse();
    }

    @Test
    void aDatabaseOfAnotherClusterNeverFits() throws RaftDecodeException {
        assertThat(
                        LoggedMembers.upTo(2, SnapshotMark.START, LOG)
                                .isDatabaseFromBeforeJoin(OWNER, Set.of(7L)))
                .isFalse();
    }
}
