/**
 * Counts how often another process copies a value, allocates an object, and switches context.
 *
 * <p>{@code CountingAgent}, {@code CopyTransformer}, {@code CopyCounter} and {@code CallSites} run
 * inside the counted JVM, on its boot class path, so they may use only the JDK. {@code
 * CountingAgentClient} puts them there and reads their results.
 */
@NullMarked
package dev.plinth.lab.counts;

import org.jspecify.annotations.NullMarked;
