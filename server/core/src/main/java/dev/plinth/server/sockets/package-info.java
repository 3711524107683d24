/**
 * What the client port and the peer port have in common: listening sockets, free ports, and short
 * ways between a socket and its protocol.
 *
 * <p>At an ordinary load each message finds cold caches, so it costs as much as the code that it
 * passes. Each reader, writer and loan belongs to one connection and its event loop.
 */
@NullMarked
package dev.plinth.server.sockets;

import org.jspecify.annotations.NullMarked;
