package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ExtensionChangeTest {
    private static final ByteString CONTENT = ByteString.copyFromUtf8("change");
    private static final byte[] ENTRY = ExtensionChange.entry(1, CONTENT);

    private final List<ByteString> added = new ArrayList<>();
    private ApplierFixture member;

    @BeforeEach
    void open(@TempDir Path folder) {
        member = new ApplierFixture(folder);
    }

    @AfterEach
    void close() {
        member.close();
    }

    private void alarm(AlarmRequest request) {
        RequestHeader header = RequestHeader.newBuilder().setID(2).build();
        member.apply(EntryWriter.encode(InternalRaftRequest.ALARM_FIELD_NUMBER, request, header));
    }

    @Test
    void storeWithoutAnExtensionAppliesItWithoutEffect() {
        member.apply(ENTRY);
        assertThat(member.results).singleElement().isInstanceOf(ApplyResult.Done.class);
        assertThat(member.store.currentRevision()).isEqualTo(1);
    }

    @Test
    void alarmsDoNotStopIt() {
        member.applier.extendWith(added::add);
        for (AlarmType type : List.of(AlarmType.NOSPACE, AlarmType.CORRUPT)) {
            alarm(
                    AlarmRequest.newBuilder()
                            .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                            .setAlarm(type)
                            .build());
            member.apply(ENTRY);
        }
        assertThat(added).containsExactly(CONTENT, CONTENT);
    }

    @Test
    void itsRefusalReachesTheProposer() {
        RefusedException refusal = RefusedException.withUnknownStatus("no");
        member.applier.extendWith(_ -> {
            throw refusal;
        });
        member.apply(ENTRY);
        assertThat(member.results).containsExactly(new ApplyResult.Refused(refusal));
    }

    @Test
    void sameBytesInAClientsRequestAreNoExtensionChange() throws IOException {
        member.applier.extendWith(added::add);
        AlarmRequest request = AlarmRequest.parseFrom(ENTRY);
        assertThat(request.getUnknownFields().hasField(ExtensionChange.FIELD)).isTrue();
        alarm(request);
        assertThat(added).isEmpty();
    }
}
