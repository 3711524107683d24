/**
 * Agents, which are loops that a thread or a test drives turn by turn, and the means to pass work
 * between them.
 */
@NullMarked
package dev.plinth.server.agent;

import org.jspecify.annotations.NullMarked;
