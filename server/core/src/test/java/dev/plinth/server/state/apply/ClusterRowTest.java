package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClusterRowTest {
    private static final ClusterRow ROW = new ClusterRow("plinthTest", "a=b c");

    @Test
    void entryWritesTheRowAndReachesNoExtension(@TempDir Path folder) {
        try (ApplierFixture member = new ApplierFixture(folder)) {
            member.applier.extendWith(_ -> member.clusterChanges.add("extension"));
            member.apply(ROW.entry(1));
            assertThat(member.clusterChanges).containsExactly("row plinthTest a=b c");
        }
    }

    @Test
    void otherProgramsSeeARequestForTheAlarms() throws IOException {
        InternalRaftRequest request = InternalRaftRequest.parseFrom(ROW.entry(7));
        assertThat(request.hasAlarm()).isTrue();
        assertThat(request.getAlarm()).isEqualTo(AlarmRequest.getDefaultInstance());
        assertThat(request.getHeader().getID()).isEqualTo(7);
    }

    @Test
    void sameBytesInAClientsRequestWriteNoRow() throws IOException {
        byte[] forged =
                EntryWriter.encode(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        AlarmRequest.parseFrom(ROW.entry(1)),
                        RequestHeader.newBuilder().setID(2).build());
        assertThat(ClusterRow.writtenBy(normalEntry(ROW.entry(1)))).isEqualTo(ROW);
        assertThat(ClusterRow.writtenBy(normalEntry(forged))).isNull();
    }

    @Test
    void rowsOfEtcdCannotBeWritten() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> new ClusterRow("clusterVersion", "3.5.0"));
    }

    private static Entry normalEntry(byte[] data) {
        return Entry.of(2, 5, EntryType.NORMAL, Bytes.wrap(data));
    }
}
