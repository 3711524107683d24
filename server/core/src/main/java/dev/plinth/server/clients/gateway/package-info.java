/**
 * The JSON gateway to the gRPC services.
 *
 * <p>{@link HttpGateway} routes each HTTP request of the client port. It runs on the sockets' event
 * loops, and passes everything that may block to other threads. A JSON call becomes a {@link
 * dev.plinth.server.clients.local.LocalCall}, so all checks and limits of the services apply to it.
 */
@NullMarked
package dev.plinth.server.clients.gateway;

import org.jspecify.annotations.NullMarked;
