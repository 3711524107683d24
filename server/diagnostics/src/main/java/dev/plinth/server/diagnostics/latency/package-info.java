/**
 * Explains a member's slowest calls.
 *
 * <p>{@link Stages} splits a call's time into stages, using the timeline in which the member's
 * loops record their work. {@link Overlaps} finds what else happened then, from the same timeline
 * and from the samples of {@link Probes}. {@link SlowCallRecord} picks the calls to examine, and
 * {@link CallHistory} keeps the results.
 */
@NullMarked
package dev.plinth.server.diagnostics.latency;

import org.jspecify.annotations.NullMarked;
