package dev.plinth.server.sim.campaign;

/**
 * The result of a run that broke no rule.
 *
 * @param simulatedNanos how much time has passed in the simulation
 * @param summary is equal for two runs only if the same things happened in both, so it should
 *     contain the run's hash. A replay prints it
 */
public record Outcome(long simulatedNanos, Object summary) {}
