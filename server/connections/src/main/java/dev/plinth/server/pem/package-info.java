/**
 * Reads keys and certificates from PEM files. The JDK parses what is inside the blocks.
 *
 * <p>Everything is thread-safe.
 */
@NullMarked
package dev.plinth.server.pem;

import org.jspecify.annotations.NullMarked;
