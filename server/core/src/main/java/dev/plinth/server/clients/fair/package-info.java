/** Takes the calls of clients through the process's scheduler, and through their rate limits. */
@NullMarked
package dev.plinth.server.clients.fair;

import org.jspecify.annotations.NullMarked;
