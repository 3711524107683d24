/**
 * What the client port and the peer port have in common: listening sockets, free ports, and fast
 * paths between a socket and its protocol.
 *
 * <p>The fast paths keep the code for a message short. That matters because, at an ordinary load,
 * the processor's caches have gone cold between two messages. Each reader and writer belongs to one
 * connection and its event loop. So does each {@code BufferLoan}, which lends a reusable buffer.
 */
@NullMarked
package dev.plinth.server.sockets;

import org.jspecify.annotations.NullMarked;
