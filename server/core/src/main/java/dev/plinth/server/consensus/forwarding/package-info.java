/** Writes on their way from a follower to the leader's log, and how much of them may wait. */
@NullMarked
package dev.plinth.server.consensus.forwarding;

import org.jspecify.annotations.NullMarked;
