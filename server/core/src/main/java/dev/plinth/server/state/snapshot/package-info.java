/** Transfers snapshots of the whole database from a leader to a member that is too far behind. */
@NullMarked
package dev.plinth.server.state.snapshot;

import org.jspecify.annotations.NullMarked;
