/** Loops that a thread or a test drives turn by turn, and the hand-overs between them. */
@NullMarked
package dev.plinth.server.agent;

import org.jspecify.annotations.NullMarked;
