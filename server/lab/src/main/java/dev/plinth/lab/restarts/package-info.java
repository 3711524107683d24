/** {@code plinth bench restarts}: what clients notice when the members restart one by one. */
@NullMarked
package dev.plinth.lab.restarts;

import org.jspecify.annotations.NullMarked;
