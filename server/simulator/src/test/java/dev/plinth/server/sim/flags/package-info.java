/** Members whose flags differ, and whose replicated state must not. */
@NullMarked
package dev.plinth.server.sim.flags;

import org.jspecify.annotations.NullMarked;
