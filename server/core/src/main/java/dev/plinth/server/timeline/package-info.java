/**
 * When a member did what. Its loops note each batch in a {@link
 * dev.plinth.server.timeline.Timeline}, and nobody reads that until a call has been slow.
 */
@NullMarked
package dev.plinth.server.timeline;

import org.jspecify.annotations.NullMarked;
