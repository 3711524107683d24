/** A member's thread pools, their priorities, and how long a thread works for one connection. */
@NullMarked
package dev.plinth.server.threads;

import org.jspecify.annotations.NullMarked;
