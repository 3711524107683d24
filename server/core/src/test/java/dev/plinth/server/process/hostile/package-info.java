/** A member as a process, with clients that go to its limits and beyond. */
@NullMarked
package dev.plinth.server.process.hostile;

import org.jspecify.annotations.NullMarked;
