package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.walio.peers.Growth;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

class ActiveAlarmsTest {
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    private static AlarmMember alarm(long memberId, int type) {
        return AlarmMember.newBuilder().setMemberID(memberId).setAlarmValue(type).build();
    }

    @Test
    void keepsTheOrderAndKnowsEachType() {
        ActiveAlarms alarms = new ActiveAlarms();
        AlarmMember corrupt = alarm(2, AlarmType.CORRUPT_VALUE);
        assertThat(alarms.add(corrupt)).isTrue();
        assertThat(alarms.add(corrupt)).isFalse();
        assertThat(alarms.add(alarm(1, 77))).isTrue();
        assertThat(alarms.list()).containsExactly(corrupt, alarm(1, 77));
        assertThat(alarms.contains(AlarmType.CORRUPT, 2)).isTrue();
        assertThat(alarms.contains(AlarmType.CORRUPT, 1)).isFalse();
        assertThat(alarms.contains(AlarmType.NOSPACE)).isFalse();
        assertThat(alarms.remove(corrupt)).isTrue();
        assertThat(alarms.remove(corrupt)).isFalse();
        assertThat(alarms.contains(AlarmType.CORRUPT)).isFalse();
        assertThat(alarms.list()).containsExactly(alarm(1, 77));
    }

    @Test
    void raisingAndLiftingAlarmsIsLinear() throws Exception {
        Growth.assertLinear(
                500,
                size -> {
                    long before = THREADS.getCurrentThreadAllocatedBytes();
                    ActiveAlarms alarms = new ActiveAlarms();
                    for (int i = 0; i < 2 * size; i++) {
                        AlarmMember alarm = alarm(i % size, AlarmType.NOSPACE_VALUE);
                        assertThat(i < size ? alarms.add(alarm) : alarms.remove(alarm)).isTrue();
                    }
                    return THREADS.getCurrentThreadAllocatedBytes() - before;
                });
    }
}
