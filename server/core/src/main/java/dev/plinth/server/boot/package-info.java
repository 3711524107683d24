/**
 * Start and end of a member. This package decides between a new, a joining and a restarted member,
 * connects its parts, and opens its ports.
 *
 * <p>{@code Main} is the entry point, and {@code ProcessAssembly} connects the parts. Only this
 * package asks the system for time, disk, randomness, environment variables and signals. It passes
 * them to the other packages.
 */
@NullMarked
package dev.plinth.server.boot;

import org.jspecify.annotations.NullMarked;
