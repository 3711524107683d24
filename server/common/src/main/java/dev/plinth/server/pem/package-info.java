/**
 * Keys and certificates in PEM files. The JDK parses what is inside the blocks.
 *
 * <p>The server, the Java client and the tools use this package, so it is in the module that all of
 * them depend on. Everything is immutable and thread-safe.
 */
@NullMarked
package dev.plinth.server.pem;

import org.jspecify.annotations.NullMarked;
