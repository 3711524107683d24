/** Tests of the memory's plan and pools. */
@NullMarked
package dev.plinth.server.memory;

import org.jspecify.annotations.NullMarked;
