/**
 * The service behind {@code plinth ctl du}, {@code top} and {@code doctor}, which etcd does not
 * have.
 *
 * <p>For {@code top}, a {@link TrafficRecorder} observes the calls during one requested interval.
 * At other times, nothing is counted. {@link RuleEvaluation} applies the rules of {@code doctor}.
 * They read metrics in their text form, so a tool can also apply them to the metrics of an etcd
 * member.
 */
@NullMarked
package dev.plinth.server.diagnostics;

import org.jspecify.annotations.NullMarked;
