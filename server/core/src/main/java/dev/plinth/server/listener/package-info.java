/**
 * The sockets of the client port. {@link dev.plinth.server.listener.ClientListener} opens it, and
 * passes each connection to gRPC or to plain HTTP.
 */
@NullMarked
package dev.plinth.server.listener;

import org.jspecify.annotations.NullMarked;
