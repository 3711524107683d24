/** How a member divides its memory, the quotas of each store, and the pools that calls wait for. */
@NullMarked
package dev.plinth.server.memory;

import org.jspecify.annotations.NullMarked;
