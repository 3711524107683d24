package dev.plinth.server.clients.api.shared;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SpaceCheckTest {
    /** Clients may repeat refused writes at once, and each proposal goes into the log. */
    @Test
    void alarmIsProposedOnlyWhileItIsNeitherProposedNorActive(@TempDir Path folder) {
        try (var around =
                new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run)) {
            List<Proposal> proposals = around.member.proposals;
            SpaceCheck space = around.space(new BackendQuota(1, () -> 2));
            refuse(space);
            refuse(space);
            assertThat(proposals).hasSize(1);

            proposals.getLast().failed(RefusedException.of(EtcdError.TIMEOUT));
            refuse(space);
            assertThat(proposals).hasSize(2);

            setAlarm(around, true);
            proposals.getLast().applied(new ApplyResult.Done(1, ResponseBody.EMPTY));
            refuse(space);
            assertThat(proposals).hasSize(2);

            setAlarm(around, false);
            refuse(space);
            assertThat(proposals).hasSize(3);
        }
    }

    private static void refuse(SpaceCheck space) {
        assertThatThrownBy(() -> space.check(1))
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        e -> assertThat(e.error()).isEqualTo(EtcdError.NO_SPACE));
    }

    /** Raises or disarms the alarm, like an entry of the log. */
    private static void setAlarm(ServiceSurroundings around, boolean isActive) {
        byte[] alarm =
                AlarmMember.newBuilder()
                        .setMemberID(around.member.memberId())
                        .setAlarm(AlarmType.NOSPACE)
                        .build()
                        .toByteArray();
        around.backend.beginMaintenance();
        if (isActive) {
            around.backend.put(SchemaBucket.ALARM, alarm, new byte[0]);
        } else {
            around.backend.delete(SchemaBucket.ALARM, alarm);
        }
        around.backend.endMaintenance();
        around.context.state().alarms().recover(around.backend);
    }
}
