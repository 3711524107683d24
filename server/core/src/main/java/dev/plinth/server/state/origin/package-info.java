/**
 * Tells the logs of different clusters apart, even if their members have the same flags and IDs.
 * Raft would take their entries for equal, and the members would serve different keys.
 */
@NullMarked
package dev.plinth.server.state.origin;

import org.jspecify.annotations.NullMarked;
