package dev.plinth.server.memory;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class MemoryPlanTest {
    /** The heaps are those of the launcher, without the survivor space that is always empty. */
    @ParameterizedTest
    @CsvSource({
        "256, 88, 34, 20",
        "512, 116, 55, 134",
        "1024, 244, 122, 326",
        "4096, 1012, 506, 1478"
    })
    void limitsAddUp(long containerMiB, long heapMiB, long budgetMiB, long indexMiB) {
        long container = containerMiB << 20;
        MemoryPlan plan = new MemoryPlan(heapMiB << 20);
        assertThat(plan.budgetBytes() >> 20).isEqualTo(budgetMiB);
        assertThat(plan.indexBytes(container) >> 20).isEqualTo(indexMiB);

        assertThat(plan.heapBytes() + MemoryPlan.PROCESS_BYTES + 2 * plan.indexBytes(container))
                .isLessThanOrEqualTo(container);
        assertThat(
                        plan.headroomBytes()
                                + plan.logBytes()
                                + plan.proposalBytes()
                                + plan.sharedBytes())
                .isLessThanOrEqualTo(plan.heapBytes());
        assertThat(plan.leaseBytes() + MemoryPlan.REQUEST_BYTES_MIN)
                .isLessThanOrEqualTo(plan.sharedBytes());
        assertThat(plan.tenantConnectionBytes()).isBetween(16L << 20, plan.headroomBytes() / 2);
        assertThat(plan.tenantCallBytes() + plan.tenantSettingBytes() + plan.tenantTokenBytes())
                .isLessThan(plan.sharedBytes() / 2);
    }

    @ParameterizedTest
    @CsvSource({"24, 1024", "88, 1126", "244, 3123", "1012, 12953"})
    void connectionsOfKeyspacesCostNoMoreThanTheSparedPart(long heapMiB, int connections) {
        MemoryPlan plan = new MemoryPlan(heapMiB << 20);
        assertThat(plan.tenantConnectionsMax() * MemoryPlan.BYTES_PER_CONNECTION)
                .isLessThanOrEqualTo(plan.headroomBytes());
        assertThat(plan.tenantConnectionsMax()).isEqualTo(connections);
    }

    @Test
    void heapThatCannotFillLeavesRoomForTheIndex() {
        assertThat(new MemoryPlan(8L << 30).indexBytes(4L << 30) >> 20).isEqualTo(960);
    }

    @Test
    void tinyHeapHasABudget() {
        assertThat(new MemoryPlan(24 << 20).budgetBytes()).isEqualTo(16 << 20);
    }
}
