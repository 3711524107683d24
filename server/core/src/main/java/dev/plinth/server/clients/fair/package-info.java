/** Takes the calls of clients through the process's scheduler, and through their limits. */
@NullMarked
package dev.plinth.server.clients.fair;

import org.jspecify.annotations.NullMarked;
