/** Runs the continuous backup against a target that fails, and checks what it restores. */
@NullMarked
package dev.plinth.server.sim.backup;

import org.jspecify.annotations.NullMarked;
