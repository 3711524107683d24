/**
 * Simulates whole members with keyspaces. Read {@link
 * dev.plinth.server.sim.keyspaces.KeyspaceSimulation} first.
 */
@NullMarked
package dev.plinth.server.sim.keyspaces;

import org.jspecify.annotations.NullMarked;
