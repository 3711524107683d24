/**
 * Simulates clients that reach whole members through the real services, with their admission,
 * scheduler and memory pools. Only the sockets and HTTP/2 are replaced. Rude clients pause, cancel
 * and vanish, while a polite one must be served, and at the end every account must be zero.
 */
@NullMarked
package dev.plinth.server.sim.admission;

import org.jspecify.annotations.NullMarked;
