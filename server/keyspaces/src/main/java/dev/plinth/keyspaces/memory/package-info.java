/**
 * Limits the memory that the keyspaces' replicas use for their storage, and divides the member's
 * memory and disk between all stores.
 */
@NullMarked
package dev.plinth.keyspaces.memory;

import org.jspecify.annotations.NullMarked;
