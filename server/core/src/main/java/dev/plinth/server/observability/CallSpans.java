package dev.plinth.server.observability;

import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import io.grpc.Status;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import org.jspecify.annotations.Nullable;

/**
 * Creates a span for each call, from the arrival of its headers to its end. The span has gRPC's
 * name for the method, and is a child of the span in the caller's W3C trace context. The
 * attributes, and the choice of results that count as server errors, follow OpenTelemetry's
 * conventions for gRPC. Thread-safe.
 *
 * <p>{@link Meter} is Plinth's hook for the start and end of a call, not OpenTelemetry's type.
 */
final class CallSpans implements Meter {
    private static final AttributeKey<String> SYSTEM = AttributeKey.stringKey("rpc.system");
    private static final AttributeKey<String> SERVICE = AttributeKey.stringKey("rpc.service");
    private static final AttributeKey<String> METHOD = AttributeKey.stringKey("rpc.method");
    private static final AttributeKey<Long> CODE = AttributeKey.longKey("rpc.grpc.status_code");

    /** A longer error text is cut, because thousands of spans may wait for the collector. */
    private static final int DESCRIPTION_CHARS_MAX = 512;

    /** A longer header of the trace context is ignored. The standard asks for this length. */
    private static final int CONTEXT_CHARS_MAX = 512;

    private final Tracer tracer;
    private final String fullMethodName;

    CallSpans(Tracer tracer, String fullMethodName) {
        this.fullMethodName = fullMethodName;
        this.tracer = tracer;
    }

    @Override
    public Meter onCallStarted(Headers headers) {
        Context parent =
                W3CTraceContextPropagator.getInstance()
                        .extract(Context.root(), headers, CallHeaders.READER);
        int slash = fullMethodName.lastIndexOf('/');
        Span span =
                tracer.spanBuilder(fullMethodName)
                        .setParent(parent)
                        .setSpanKind(SpanKind.SERVER)
                        .setAttribute(SYSTEM, "grpc")
                        .setAttribute(SERVICE, fullMethodName.substring(0, Math.max(slash, 0)))
                        .setAttribute(METHOD, fullMethodName.substring(slash + 1))
                        .startSpan();
        return span.isRecording() ? new Sampled(span) : Meter.NONE;
    }

    /** Ends the span of a call that the sampler has chosen for recording. */
    private record Sampled(Span span) implements Meter {
        @Override
        public void onCallEnded(Status status) {
            span.setAttribute(CODE, (long) status.getCode().value());
            if (isServerError(status.getCode())) {
                String description = status.getDescription();
                span.setStatus(
                        StatusCode.ERROR,
                        description == null
                                ? ""
                                : SafeText.cut(description, DESCRIPTION_CHARS_MAX));
            }
            span.end();
        }
    }

    private static boolean isServerError(Status.Code code) {
        return switch (code) {
            case UNKNOWN, DEADLINE_EXCEEDED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE, DATA_LOSS ->
                    true;
            default -> false;
        };
    }

    /** Reads the trace context from a call's headers. */
    private enum CallHeaders implements TextMapGetter<Headers> {
        READER;

        @Override
        public @Nullable String get(@Nullable Headers headers, String name) {
            String value = headers == null ? null : headers.get(name);
            return value == null || value.length() > CONTEXT_CHARS_MAX ? null : value;
        }
    }
}
