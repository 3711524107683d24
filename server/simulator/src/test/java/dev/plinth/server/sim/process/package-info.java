/**
 * Faults that hit a simulated process: pauses, blocked loops, and a kill in the middle of a join.
 */
@NullMarked
package dev.plinth.server.sim.process;

import org.jspecify.annotations.NullMarked;
