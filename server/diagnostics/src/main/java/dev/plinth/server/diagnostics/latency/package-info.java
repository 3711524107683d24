/**
 * Explains a member's slowest calls.
 *
 * <p>{@link Stages} splits a call's time into stages, using the timeline in which the member's
 * loops record their work. {@link Overlaps} finds what else the member did during the call. It uses
 * the same timeline, and the samples of {@link Probes}. {@link SlowCallAnalyzer} picks the calls to
 * examine, and {@link CallHistory} keeps the results.
 */
@NullMarked
package dev.plinth.server.diagnostics.latency;

import org.jspecify.annotations.NullMarked;
