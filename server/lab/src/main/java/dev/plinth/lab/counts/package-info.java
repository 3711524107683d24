/**
 * Counts what another process does: its copies of a value, its objects, and its context switches.
 *
 * <p>{@code CountingAgent}, {@code CopyCalls}, {@code CopyCounter} and {@code CallSites} run inside
 * the counted JVM, on its boot class path, so they may use only the JDK. {@code Counters} puts them
 * there and reads their results.
 */
@NullMarked
package dev.plinth.lab.counts;

import org.jspecify.annotations.NullMarked;
