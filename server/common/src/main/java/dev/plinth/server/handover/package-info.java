/** Passes work from one thread to another without locks. */
@NullMarked
package dev.plinth.server.handover;

import org.jspecify.annotations.NullMarked;
