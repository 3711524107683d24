/** Applies rate limits and the process's fair scheduler to the calls of clients. */
@NullMarked
package dev.plinth.server.clients.fair;

import org.jspecify.annotations.NullMarked;
