package dev.plinth.mvcc.lease;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LeaseScheduleTest {
    private static final long SECOND = 1_000_000_000L;

    @Test
    void nextRoundTakesTheCheckpointsBeyondTheLimit() {
        LeaseSchedule schedule =
                new LeaseSchedule(new LessorOptions(2, 7 * SECOND, 500, 300 * SECOND, () -> true));
        Map<Long, Lease> leases = new HashMap<>();
        for (long id = 1; id <= 500_001; id++) {
            Lease lease = new Lease(id, 1000, 2, 0);
            lease.refresh(0, 0);
            leases.put(id, lease);
            schedule.scheduleCheckpoint(lease, 0);
        }
        assertThat(schedule.takeDueCheckpoints(leases, 300 * SECOND)).hasSize(500_000);
        assertThat(schedule.takeDueCheckpoints(leases, 300 * SECOND)).hasSize(1);
    }
}
