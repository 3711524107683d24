/** How a member divides its memory, and how calls wait for their part of it. */
@NullMarked
package dev.plinth.server.memory;

import org.jspecify.annotations.NullMarked;
