/**
 * Short ways between a socket and its protocol. At an ordinary load each message finds cold caches,
 * so it costs as much as the code that it passes. Each object belongs to one connection and its
 * event loop.
 */
@NullMarked
package dev.plinth.server.wire;

import org.jspecify.annotations.NullMarked;
