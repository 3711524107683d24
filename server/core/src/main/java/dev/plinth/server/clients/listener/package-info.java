/**
 * The member's event loops, and the sockets of the client port. {@link ClientListener} passes each
 * connection to the handlers for gRPC, or to those for other HTTP requests.
 */
@NullMarked
package dev.plinth.server.clients.listener;

import org.jspecify.annotations.NullMarked;
