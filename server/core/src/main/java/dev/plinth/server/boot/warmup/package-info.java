/**
 * Gets a new process's code compiled before its clients need it, with calls to scratch members that
 * live in memory.
 */
@NullMarked
package dev.plinth.server.boot.warmup;

import org.jspecify.annotations.NullMarked;
