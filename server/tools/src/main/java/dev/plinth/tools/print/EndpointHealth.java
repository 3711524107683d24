package dev.plinth.tools.print;

/**
 * One server's row in the output of {@code ctl endpoint health}.
 *
 * @param endpoint the server, as the user wrote it
 * @param isHealthy whether it served a linearizable read, and reports no alarm or other problem
 * @param tookNanos how long the read took
 * @param error why the server is not healthy; otherwise empty
 */
public record EndpointHealth(String endpoint, boolean isHealthy, long tookNanos, String error) {}
