/** Benchmarks of parts of the server. */
@NullMarked
package dev.plinth.jmh.server;

import org.jspecify.annotations.NullMarked;
