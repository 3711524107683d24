/**
 * Decides which calls go on and which wait: fair shares, and limits per second. Nothing here knows
 * threads, sockets or the system's clock.
 */
@NullMarked
package dev.plinth.server.fair;

import org.jspecify.annotations.NullMarked;
