package dev.plinth.server.observability;

import dev.plinth.server.config.TracingConfig;
import dev.plinth.server.rpc.Meter;
import dev.plinth.walio.io.Clock;
import io.grpc.MethodDescriptor;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.common.AttributesBuilder;
import io.opentelemetry.exporter.otlp.trace.OtlpGrpcSpanExporter;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.samplers.Sampler;
import java.util.concurrent.TimeUnit;

/**
 * Exports OpenTelemetry spans of calls to a collector in batches: every five seconds, or earlier if
 * 512 spans wait. If the collector is slow or unreachable, {@link SpanQueue} drops spans, and no
 * call waits.
 */
public final class Tracing implements AutoCloseable {
    private static final double MILLION = 1e6;
    private static final long FINAL_EXPORT_TIMEOUT_MILLIS = 2000;

    private final SdkTracerProvider provider;
    private final SpanQueue queue;

    private Tracing(SdkTracerProvider provider, SpanQueue queue) {
        this.queue = queue;
        this.provider = provider;
    }

    /**
     * Starts a thread that exports spans.
     *
     * @throws IllegalArgumentException if the address is invalid
     */
    public static Tracing open(TracingConfig settings, Clock clock, Log log) {
        AttributesBuilder resource =
                Attributes.builder()
                        .put(AttributeKey.stringKey("service.name"), settings.serviceName());
        if (!settings.instanceId().isEmpty()) {
            resource.put(AttributeKey.stringKey("service.instance.id"), settings.instanceId());
        }
        OtlpGrpcSpanExporter exporter =
                OtlpGrpcSpanExporter.builder().setEndpoint("http://" + settings.address()).build();
        SpanQueue queue = new SpanQueue(exporter, log);
        return new Tracing(
                SdkTracerProvider.builder()
                        .setClock(new MemberClock(clock))
                        .setResource(Resource.create(resource.build()))
                        .setSampler(
                                Sampler.parentBased(
                                        Sampler.traceIdRatioBased(
                                                settings.samplesPerMillion() / MILLION)))
                        .addSpanProcessor(queue)
                        .build(),
                queue);
    }

    /** How many sampled spans have not reached the collector, and never will. */
    public long droppedSpans() {
        return queue.dropped();
    }

    /**
     * Returns a hook that creates a span for each call of a method. {@link Meter} is Plinth's type,
     * not OpenTelemetry's.
     */
    public Meter meterFor(MethodDescriptor<?, ?> method) {
        return new CallSpans(provider.get("dev.plinth.server"), method.getFullMethodName());
    }

    /** Exports the remaining spans, if the collector accepts them within two seconds. */
    @Override
    public void close() {
        var _ = provider.shutdown().join(FINAL_EXPORT_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    private record MemberClock(Clock clock) implements io.opentelemetry.sdk.common.Clock {
        @Override
        public long now() {
            return TimeUnit.MILLISECONDS.toNanos(clock.wallMillis());
        }

        @Override
        public long nanoTime() {
            return clock.monotonicNanos();
        }
    }
}
