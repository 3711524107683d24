/** The service Watch: a stream's requests, and the sending of its events. */
@NullMarked
package dev.plinth.server.clients.api.watch;

import org.jspecify.annotations.NullMarked;
