/**
 * What the client port and the peer port have in common, such as listening sockets and free ports.
 */
@NullMarked
package dev.plinth.server.sockets;

import org.jspecify.annotations.NullMarked;
