/** Puts the links, and the keyspaces' other requests between members, on the peer port. */
@NullMarked
package dev.plinth.keyspaces.links.sockets;

import org.jspecify.annotations.NullMarked;
