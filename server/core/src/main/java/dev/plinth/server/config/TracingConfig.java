package dev.plinth.server.config;

import org.jspecify.annotations.Nullable;

/**
 * The settings for exporting OpenTelemetry traces, from the {@code --distributed-tracing-} flags.
 *
 * @param address host and port of the collector; the connection is not encrypted
 * @param instanceId distinguishes the members; may be empty
 * @param samplesPerMillion how many of a million calls get a trace. A client's own sampling
 *     decision takes precedence
 */
public record TracingConfig(
        String address, String serviceName, String instanceId, long samplesPerMillion) {
    /** Reads the settings. Returns null if tracing is off. */
    static @Nullable TracingConfig of(FlagValues flags) {
        TracingConfig config =
                new TracingConfig(
                        flags.text("distributed-tracing-address"),
                        flags.text("distributed-tracing-service-name"),
                        flags.text("distributed-tracing-instance-id"),
                        flags.number("distributed-tracing-sampling-rate"));
        return flags.bool("enable-distributed-tracing") ? config : null;
    }
}
