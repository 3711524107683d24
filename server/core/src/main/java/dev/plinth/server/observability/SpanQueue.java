package dev.plinth.server.observability;

import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SpanProcessor;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.util.Collection;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Queues the finished tracing spans of calls, and exports them in batches to the OpenTelemetry
 * collector. It drops and counts spans if the queue is full or an export fails, and logs their
 * number after the next successful export. No call waits for it. Thread-safe.
 */
final class SpanQueue implements SpanProcessor {
    static final int WAITING_MAX = 2048;

    private final Semaphore freeSlots = new Semaphore(WAITING_MAX);
    private final AtomicLong dropped = new AtomicLong();
    private final AtomicLong reportedDrops = new AtomicLong();
    private final SpanProcessor batchProcessor;
    private final Log log;

    SpanQueue(SpanExporter collector, Log log) {
        this.log = log;
        // The library's queue would drop spans without telling how many. So make it large enough
        // never to fill up, and let the semaphore set the limit.
        this.batchProcessor =
                BatchSpanProcessor.builder(new Exporter(collector))
                        .setMaxQueueSize(2 * WAITING_MAX)
                        .build();
    }

    long dropped() {
        return dropped.get();
    }

    @Override
    public void onEnd(ReadableSpan span) {
        if (freeSlots.tryAcquire()) {
            batchProcessor.onEnd(span);
        } else {
            dropped.incrementAndGet();
        }
    }

    @Override
    public boolean isEndRequired() {
        return true;
    }

    @Override
    public void onStart(Context parent, ReadWriteSpan span) {}

    @Override
    public boolean isStartRequired() {
        return false;
    }

    @Override
    public CompletableResultCode forceFlush() {
        return batchProcessor.forceFlush();
    }

    @Override
    public CompletableResultCode shutdown() {
        return batchProcessor.shutdown();
    }

    private void onExportDone(int spans, boolean isSuccess) {
        if (!isSuccess) {
            dropped.addAndGet(spans);
            return;
        }
        long all = dropped.get();
        long unreported = all - reportedDrops.getAndAccumulate(all, Math::max);
        if (unreported > 0) {
            log.warn(
                    "tracing has dropped spans, because the collector was slow or unreachable",
                    "spans",
                    unreported);
        }
    }

    private final class Exporter implements SpanExporter {
        private final SpanExporter collector;

        Exporter(SpanExporter collector) {
            this.collector = collector;
        }

        @Override
        public CompletableResultCode export(Collection<SpanData> batch) {
            int spans = batch.size();
            freeSlots.release(spans);
            CompletableResultCode result = collector.export(batch);
            return result.whenComplete(() -> onExportDone(spans, result.isSuccess()));
        }

        @Override
        public CompletableResultCode flush() {
            return collector.flush();
        }

        @Override
        public CompletableResultCode shutdown() {
            return collector.shutdown();
        }
    }
}
