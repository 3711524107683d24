/**
 * Makes the JIT compile a new process's code before clients need it. For that, it sends calls to
 * temporary members whose files are in memory.
 */
@NullMarked
package dev.plinth.server.boot.warmup;

import org.jspecify.annotations.NullMarked;
