/**
 * What the client port and the peer port have in common: listening sockets, free ports, and fast
 * paths between a socket and its protocol.
 *
 * <p>At an ordinary load, each message finds the processor's caches cold, so its cost depends on
 * how much code it runs through. Each reader, writer and loan belongs to one connection and its
 * event loop.
 */
@NullMarked
package dev.plinth.server.sockets;

import org.jspecify.annotations.NullMarked;
