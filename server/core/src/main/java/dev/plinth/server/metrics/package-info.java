/** Metrics that are read from the parts of a member and from its process. */
@NullMarked
package dev.plinth.server.metrics;

import org.jspecify.annotations.NullMarked;
