/**
 * What a member reports about itself: its log, metrics and traces.
 *
 * <p>{@link dev.plinth.server.observability.Log} writes the process log in etcd's format: one JSON
 * object per line or tab-separated text, with the fields in etcd's order and repeated lines
 * limited. The lower modules, such as the page store, log through {@link System.Logger}, and {@link
 * dev.plinth.server.observability.SinkLoggerFinder} connects them to this log. The server writes
 * the lines on background threads, so it must call {@code Log.drain} before the process ends.
 *
 * <p>{@link dev.plinth.server.observability.Metrics} holds counters, gauges and histograms with the
 * names that dashboards expect. Any thread may log and count.
 *
 * <p>{@link dev.plinth.server.observability.Tracing} sends OpenTelemetry spans of calls to a
 * collector. Only the start-up code uses it, so without tracing, no class of OpenTelemetry is
 * loaded.
 */
@NullMarked
package dev.plinth.server.observability;

import org.jspecify.annotations.NullMarked;
