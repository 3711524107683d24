/**
 * Tries rows of {@code docs/reference/limits.md} just below and just above their limits, through
 * the public classes of several packages. Time passes only when a test says so.
 */
package dev.plinth.server.limits;
