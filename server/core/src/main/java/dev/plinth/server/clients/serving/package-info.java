/** Puts a store's services together as gRPC and HTTP offer them. */
@NullMarked
package dev.plinth.server.clients.serving;

import org.jspecify.annotations.NullMarked;
