/** Finds damage in a running member's files, and lets a damaged member rejoin its cluster. */
@NullMarked
package dev.plinth.server.repair;

import org.jspecify.annotations.NullMarked;
