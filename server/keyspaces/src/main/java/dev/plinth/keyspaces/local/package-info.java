/** The interfaces through which the other packages read and change this member's keyspaces. */
@NullMarked
package dev.plinth.keyspaces.local;

import org.jspecify.annotations.NullMarked;
