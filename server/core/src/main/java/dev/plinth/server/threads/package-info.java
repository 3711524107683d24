/** A member's thread pools, their priorities, and the background turns that they run. */
@NullMarked
package dev.plinth.server.threads;

import org.jspecify.annotations.NullMarked;
