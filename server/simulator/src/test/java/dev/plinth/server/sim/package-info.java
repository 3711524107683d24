/**
 * Simulates a cluster of complete members on one thread. It runs production code, from the raft
 * core to the watch hub, on a simulated clock, network and disk. A run depends only on its seed.
 *
 * <p>{@link dev.plinth.server.sim.ServerSimulation} is one run. The package {@code campaign} runs
 * many of them.
 */
@NullMarked
package dev.plinth.server.sim;

import org.jspecify.annotations.NullMarked;
