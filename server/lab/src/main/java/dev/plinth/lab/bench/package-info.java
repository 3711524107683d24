/**
 * {@code plinth bench}: a counterpart of etcd's benchmark tool with the same commands, flags and
 * report. In addition, it can measure latencies from the time at which a call was due, and write
 * reports as CSV and HTML.
 *
 * <p>Calls are made and counted on a few event-loop threads; responses are not decoded if nobody
 * looks at them. Work that takes several calls in a row runs on virtual threads.
 */
@NullMarked
package dev.plinth.lab.bench;

import org.jspecify.annotations.NullMarked;
