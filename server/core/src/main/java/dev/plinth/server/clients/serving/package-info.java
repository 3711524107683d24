/** Assembles a store's gRPC methods and HTTP handlers. */
@NullMarked
package dev.plinth.server.clients.serving;

import org.jspecify.annotations.NullMarked;
