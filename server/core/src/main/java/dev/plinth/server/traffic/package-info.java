/**
 * Who makes the load, for {@code plinth ctl top}. A {@link
 * dev.plinth.server.traffic.TrafficRecorder} observes the calls of one interval. Between intervals,
 * nothing is counted and nothing is kept.
 */
@NullMarked
package dev.plinth.server.traffic;

import org.jspecify.annotations.NullMarked;
