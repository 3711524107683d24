package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.state.result.ApplyResult;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A member with a full quota, whose database another program has written last. */
class QuotaSwitchTest {
    private static final long NOT_ENFORCING = 0;

    private ApplierFixture member;

    @BeforeEach
    void fillQuota(@TempDir Path folder) {
        member = new ApplierFixture(folder);
        assertThat(isExecuted("/plinth/quota//q/", "keys=1", NOT_ENFORCING)).isTrue();
        assertThat(isExecuted("/q/first", "", NOT_ENFORCING)).isTrue();
    }

    @AfterEach
    void close() {
        member.close();
    }

    @Test
    void proposerThatLagsBehindTheRowCannotSwitchTheQuotasOn() {
        member.apply(QuotaSwitch.OFF.entry(1));
        long rowIndex = member.backend.consistentIndex();
        restart(/* mayBeFromEtcd= */ true);

        assertThat(isExecuted("/other", "", rowIndex - 1)).isTrue();
        assertThat(isExecuted("/q/excess", "", NOT_ENFORCING)).isTrue();
    }

    @Test
    void proposerThatHasAppliedAllThatWasSkippedEndsThePresumption_alsoAfterARestart() {
        long skippedIndex = member.backend.consistentIndex();
        restart(/* mayBeFromEtcd= */ true);
        assertThat(isExecuted("/other", "", NOT_ENFORCING)).isTrue();
        restart(/* mayBeFromEtcd= */ false);
        assertThat(member.alarms.quotaSwitch().isPresumed()).isTrue();

        assertThat(isExecuted("/q/excess", "", skippedIndex)).isFalse();
    }

    @Test
    void writeThatRacedBeforeAToolRewroteTheDatabaseIsRefused() {
        member.apply(QuotaSwitch.ON.entry(1));
        restart(/* mayBeFromEtcd= */ true);

        assertThat(isExecuted("/q/excess", "", /* proposersIndex= */ 1)).isFalse();
    }

    private void restart(boolean mayBeFromEtcd) {
        QuotaSwitch.prepare(member.backend, mayBeFromEtcd, /* isKeyspace= */ false);
        member.alarms.recover(member.backend);
    }

    private boolean isExecuted(String key, String value, long proposersIndex) {
        byte[] entry =
                EntryWriter.encode(
                        InternalRaftRequest.PUT_FIELD_NUMBER,
                        PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8(key))
                                .setValue(ByteString.copyFromUtf8(value))
                                .build(),
                        RequestHeader.newBuilder().setID(1).build());
        if (proposersIndex != NOT_ENFORCING) {
            int length = entry.length + EntryWriter.quotasOnLength(proposersIndex);
            entry =
                    Arrays.copyOf(
                            EntryWriter.appendQuotasOn(entry, entry.length, proposersIndex),
                            length);
        }
        member.apply(entry);
        return !(member.results.getLast() instanceof ApplyResult.Refused);
    }
}
