/**
 * Brings this member's replicas in line with the catalog, and carries out the operator's changes.
 * Read {@link dev.plinth.keyspaces.keeper.Keeper} first, and then {@code Tender}.
 */
@NullMarked
package dev.plinth.keyspaces.keeper;

import org.jspecify.annotations.NullMarked;
