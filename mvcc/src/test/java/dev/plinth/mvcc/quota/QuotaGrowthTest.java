package dev.plinth.mvcc.quota;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import dev.plinth.walio.peers.Growth;
import java.lang.management.ManagementFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Counts the bytes that operations beside many quotas allocate. */
class QuotaGrowthTest {
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    /** A store without other keys, in which each quota key has this value. */
    private record Store(@Nullable String quota) implements LiveKeys {
        @Override
        public long sizeOf(byte[] key) {
            return ABSENT;
        }

        @Override
        public void visit(byte[] key, byte @Nullable [] end, Visitor visitor) {}

        @Override
        public byte @Nullable [] valueOf(byte[] key) {
            return quota == null ? null : quota.getBytes(UTF_8);
        }
    }

    @Test
    void settingCheckingAndDeletingQuotasIsLinear() throws Exception {
        Store limited = new Store("bytes=1");
        Growth.assertLinear(
                500,
                size -> {
                    long before = THREADS.getCurrentThreadAllocatedBytes();
                    NamespaceQuotas quotas = new NamespaceQuotas();
                    for (int i = 0; i < size; i++) {
                        quotas.touched((NamespaceQuotas.SPACE + i).getBytes(UTF_8));
                        quotas.settle(limited);
                        PlannedChanges plan = quotas.plan(limited);
                        plan.put((i + "/key").getBytes(UTF_8), 1);
                        assertThat(plan.excess()).isNotNull();
                    }
                    for (int i = 0; i < size; i++) {
                        quotas.touched((NamespaceQuotas.SPACE + i).getBytes(UTF_8));
                    }
                    quotas.settle(new Store(null));
                    assertThat(quotas.isEmpty()).isTrue();
                    return THREADS.getCurrentThreadAllocatedBytes() - before;
                });
    }
}
