package dev.plinth.server.observability;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.CapturedLog;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class SpanQueueTest {
    private final CapturedLog log = new CapturedLog();

    /** Leaves its first batch unanswered, and takes all others. */
    private static final class Collector implements SpanExporter {
        final CompletableFuture<Integer> firstBatch = new CompletableFuture<>();
        final CompletableResultCode firstResult = new CompletableResultCode();
        final AtomicLong taken = new AtomicLong();
        final CompletableFuture<Long> allTaken = new CompletableFuture<>();

        @Override
        public CompletableResultCode export(Collection<SpanData> spans) {
            if (firstBatch.complete(spans.size())) {
                return firstResult;
            }
            if (taken.addAndGet(spans.size()) >= SpanQueue.WAITING_MAX) {
                allTaken.complete(taken.get());
            }
            return CompletableResultCode.ofSuccess();
        }

        @Override
        public CompletableResultCode flush() {
            return CompletableResultCode.ofSuccess();
        }

        @Override
        public CompletableResultCode shutdown() {
            return CompletableResultCode.ofSuccess();
        }
    }

    @Test
    void spansBeyondTheLimitAndThoseOfAFailedBatchAreCountedAndReported() {
        Collector collector = new Collector();
        SpanQueue queue = new SpanQueue(collector, log.log());
        try (SdkTracerProvider provider =
                SdkTracerProvider.builder().addSpanProcessor(queue).build()) {
            provider.get("test").spanBuilder("first").startSpan().end();
            var _ = queue.forceFlush();
            assertThat(collector.firstBatch.join()).isEqualTo(1);

            for (int i = 0; i < SpanQueue.WAITING_MAX + 7; i++) {
                provider.get("test").spanBuilder("later").startSpan().end();
            }
            assertThat(queue.dropped()).isEqualTo(7);
            assertThat(log.text()).isEmpty();

            collector.firstResult.fail();
            // A flush would not wait for them, because it may only join the one that is running.
            assertThat(collector.allTaken).succeedsWithin(1, MINUTES);
        }

        assertThat(collector.taken).hasValue(SpanQueue.WAITING_MAX);
        assertThat(queue.dropped()).isEqualTo(8);
        assertThat(log.text()).contains("tracing has dropped spans");
    }
}
