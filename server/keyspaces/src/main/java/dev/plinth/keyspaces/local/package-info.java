/** What the other parts know of this member's keyspaces. */
@NullMarked
package dev.plinth.keyspaces.local;

import org.jspecify.annotations.NullMarked;
