/**
 * The error of a failed start, the state of the process's warm-up, and the order in which a
 * member's parts stop.
 */
@NullMarked
package dev.plinth.server.lifecycle;

import org.jspecify.annotations.NullMarked;
