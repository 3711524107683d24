/**
 * Simulates an operator who follows the manual's procedures, with at most one slip in each run. The
 * members and the tools run their real code. Start at {@link
 * dev.plinth.server.sim.operator.OperatorSimulation}.
 */
package dev.plinth.server.sim.operator;
