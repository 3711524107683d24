/** Restores of whole clusters, and the remedies that messages give for keyspaces. */
@NullMarked
package dev.plinth.tools.restore;

import org.jspecify.annotations.NullMarked;
