package dev.plinth.server.audit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.testing.CapturedLog;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AuditQueueTest {
    private final ByteArrayOutputStream disk = new ByteArrayOutputStream();
    private final Metrics metrics = new Metrics();
    private final CapturedLog log = new CapturedLog();
    private final AuditQueue queue =
            new AuditQueue(
                    this::write,
                    (keyspace, lost) -> keyspace + "lost " + lost + "\n",
                    () -> this.nanos,
                    metrics,
                    log.log());
    private long room = Long.MAX_VALUE;
    private long nanos;
    private Runnable duringWrite = () -> {};

    private void write(ByteBuffer bytes) throws IOException {
        duringWrite.run();
        while (bytes.hasRemaining()) {
            if (room == 0) {
                throw new IOException("No space left on device");
            }
            room--;
            disk.write(bytes.get());
        }
    }

    @Test
    void aFullDiskDelaysLinesAndTearsNone() {
        room = 6;
        queue.add(AuditQueue.MAIN, "one\n");
        queue.add(AuditQueue.MAIN, "two\n");
        assertThat(queue.write()).isFalse();
        queue.add(AuditQueue.MAIN, "three\n");
        assertThat(queue.write()).isFalse();
        assertThat(ExpositionFormat.PROMETHEUS.write(metrics)).contains("plinth_audit_failing 1");
        assertThat(log.text()).containsOnlyOnce("No space left on device");

        room = Long.MAX_VALUE;
        assertThat(queue.write()).isTrue();
        assertThat(disk.toString(UTF_8)).isEqualTo("one\ntwo\nthree\n");
        assertThat(ExpositionFormat.PROMETHEUS.write(metrics))
                .contains("plinth_audit_failing 0", "plinth_audit_lost_lines_total 0");
    }

    @Test
    void writeThatHangsCountsAsFailingUntilItEnds() {
        List<String> pages = new ArrayList<>();
        duringWrite =
                () -> {
                    pages.add(ExpositionFormat.PROMETHEUS.write(metrics));
                    nanos += AuditQueue.HANG_NANOS + 1;
                    pages.add(ExpositionFormat.PROMETHEUS.write(metrics));
                };
        queue.add(AuditQueue.MAIN, "one\n");

        assertThat(queue.write()).isTrue();

        assertThat(pages.getFirst()).contains("\nplinth_audit_failing 0");
        assertThat(pages.getLast()).contains("\nplinth_audit_failing 1");
        assertThat(ExpositionFormat.PROMETHEUS.write(metrics)).contains("\nplinth_audit_failing 0");
    }

    @Test
    void floodsCostOnlyTheirOwnLines() {
        String line = "x".repeat(AuditQueue.WAITING_BYTES_MAX / 4 - 1) + "\n";
        for (int i = 0; i < 100; i++) {
            queue.add("hog" + i / 10 + " ", line);
        }
        queue.add("shop ", "shop's\n");
        queue.add(AuditQueue.MAIN, "main's\n");
        assertThat(queue.write()).isTrue();

        assertThat(disk.size()).isLessThan(2 * AuditQueue.WAITING_BYTES_MAX + 1000);
        assertThat(disk.toString(UTF_8).replace("x", "").lines())
                .contains("shop's", "main's", "hog0 lost 6", "hog9 lost 10")
                .noneMatch(each -> each.startsWith("shop lost") || each.startsWith("lost"));
    }

    @Test
    void linesBeyondTheLimitAreCountedInTheirPlace() {
        String line = "x".repeat(AuditQueue.WAITING_BYTES_MAX / 4 - 1) + "\n";
        for (int i = 0; i < 7; i++) {
            queue.add(AuditQueue.MAIN, line);
        }
        assertThat(queue.write()).isTrue();
        queue.add(AuditQueue.MAIN, "later\n");
        assertThat(queue.write()).isTrue();

        assertThat(disk.toString(UTF_8).replace("x", "")).isEqualTo("\n\n\n\nlost 3\nlater\n");
        assertThat(ExpositionFormat.PROMETHEUS.write(metrics))
                .contains("plinth_audit_lost_lines_total 3");
    }
}
