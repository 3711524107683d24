/**
 * Carries the keyspaces' traffic between members over the peer port: the <em>links</em>, which are
 * the connections for the raft messages of all keyspaces, and the keyspaces' other requests.
 */
@NullMarked
package dev.plinth.keyspaces.links.sockets;

import org.jspecify.annotations.NullMarked;
