/**
 * The service behind {@code plinth ctl du}, {@code top} and {@code doctor}, which etcd does not
 * have.
 *
 * <p>A {@link TrafficRecorder} observes the calls of one interval; between intervals, nothing is
 * counted. {@link RuleEvaluation} applies the doctor's rules. They read metrics in their text form,
 * so a tool can also apply them to the metrics of an etcd member.
 */
@NullMarked
package dev.plinth.server.diagnostics;

import org.jspecify.annotations.NullMarked;
