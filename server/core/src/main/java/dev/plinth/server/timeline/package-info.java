/**
 * Records what a member did and when, in order to explain slow calls. The member's loops note each
 * batch of work in a {@link dev.plinth.server.timeline.Timeline}, which is read only after a call
 * has been slow.
 */
@NullMarked
package dev.plinth.server.timeline;

import org.jspecify.annotations.NullMarked;
