/**
 * Checks that calls are served: by a majority whose other members stay faulty, and as soon with the
 * shortcuts between members as without them.
 */
@NullMarked
package dev.plinth.server.sim.availability;

import org.jspecify.annotations.NullMarked;
