package dev.plinth.lab.torture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MemoryCheckTest {
    private static final double MEBIBYTE = 1 << 20;
    private static final String LOG = "plinth_raft_log_memory_bytes";

    private final List<String> found = new ArrayList<>();
    private final MemoryCheck check = new MemoryCheck(4, 1 << 20, 2, found::add);
    private double applied;

    private void samples(int count, String metric, double mebibytes, int unapplied) {
        for (int i = 0; i < count; i++) {
            applied++;
            check.sample(
                    Map.of(
                            metric,
                            mebibytes * MEBIBYTE,
                            "plinth_memory_budget_bytes",
                            10 * MEBIBYTE,
                            "etcd_server_proposals_applied_total",
                            applied,
                            "etcd_server_proposals_committed_total",
                            applied + unapplied));
        }
    }

    @Test
    void aLogThatStaysTooLargeIsReportedOnce() {
        samples(20, LOG, 9, 0);
        assertThat(found).containsExactly(LOG + " is 9.0 MiB; at most 8.0 MiB are explained");
    }

    @Test
    void entriesThatAreNotAppliedExplainALargeLog() {
        samples(20, LOG, 9, 1);
        assertThat(found).isEmpty();
    }

    @Test
    void aLogThatIsTrimmedSoonPasses() {
        samples(7, LOG, 9, 0);
        samples(1, LOG, 8, 0);
        samples(7, LOG, 9, 0);
        assertThat(found).isEmpty();
    }

    @Test
    void indexBufferAndBudgetHaveLimitsToo() {
        samples(1, "plinth_mvcc_index_memory_bytes", 65, 0);
        samples(8, "plinth_disk_backend_buffered_bytes", 17, 0);
        samples(8, "plinth_memory_charged_bytes", 31, 0);
        assertThat(found).hasSize(3);
    }

    @Test
    void largeCallsMayTogetherExceedTheBudget() {
        samples(20, "plinth_memory_charged_bytes", 20, 0);
        assertThat(found).isEmpty();
    }
}
