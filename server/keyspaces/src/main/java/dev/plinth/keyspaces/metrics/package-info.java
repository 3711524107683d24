/** Exports the metrics and the health endpoints of keyspaces. */
@NullMarked
package dev.plinth.keyspaces.metrics;

import org.jspecify.annotations.NullMarked;
