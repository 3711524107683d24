/**
 * Decides which calls go on and which wait: fair queuing ({@code Scheduler}), and rate limits
 * ({@code RateLimiter}). Nothing here knows threads, sockets or the system's clock.
 */
@NullMarked
package dev.plinth.server.fair;

import org.jspecify.annotations.NullMarked;
