/**
 * The HTTP endpoints that are not part of the gRPC or JSON API: health, version, metrics,
 * diagnostics and the console.
 */
@NullMarked
package dev.plinth.server.clients.status;

import org.jspecify.annotations.NullMarked;
