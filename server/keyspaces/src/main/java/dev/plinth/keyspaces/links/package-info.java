/**
 * Carries the raft messages of all keyspaces over one link per pair of members. It has no sockets,
 * threads or timers: {@link dev.plinth.keyspaces.links.Links} gets them from its caller.
 */
@NullMarked
package dev.plinth.keyspaces.links;

import org.jspecify.annotations.NullMarked;
