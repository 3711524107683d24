/**
 * Explains a member's slowest calls.
 *
 * <p>{@link Stages} splits a call's time by what the loops have noted. {@link Overlaps} finds what
 * else happened then, from the same time line and from the samples of {@link Probes}. {@link
 * SlowCallRecord} picks the calls that are worth this, and {@link CallHistory} keeps the results.
 */
@NullMarked
package dev.plinth.server.diagnostics.latency;

import org.jspecify.annotations.NullMarked;
