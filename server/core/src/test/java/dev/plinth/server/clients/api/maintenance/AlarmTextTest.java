package dev.plinth.server.clients.api.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import org.junit.jupiter.api.Test;

/** Tests the text of alarms in the errors of a member's status. */
class AlarmTextTest {
    @Test
    void fieldsAreSeparatedWithoutATrailingSpace() {
        AlarmMember alarm =
                AlarmMember.newBuilder().setMemberID(-1).setAlarm(AlarmType.NOSPACE).build();
        assertThat(MaintenanceService.formatAlarm(alarm))
                .isEqualTo("memberID:18446744073709551615 alarm:NOSPACE");
        assertThat(MaintenanceService.formatAlarm(alarm.toBuilder().clearMemberID().build()))
                .isEqualTo("alarm:NOSPACE");
    }
}
