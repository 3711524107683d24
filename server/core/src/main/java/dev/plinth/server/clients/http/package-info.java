/**
 * A server for requests other than gRPC, over HTTP/1.1, HTTP/2 and web sockets. It does no routing,
 * and gives each request to a dispatcher.
 */
@NullMarked
package dev.plinth.server.clients.http;

import org.jspecify.annotations.NullMarked;
