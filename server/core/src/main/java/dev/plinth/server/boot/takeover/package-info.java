/**
 * Replaces the process of a member while it serves. {@link TakeOver} is the new process's side, and
 * {@link HandOver} the old one's. {@link TakeOverConnection} describes what they say to each other.
 */
@NullMarked
package dev.plinth.server.boot.takeover;

import org.jspecify.annotations.NullMarked;
