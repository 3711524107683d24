/** The list of keyspaces, which the main store replicates in a bucket that clients cannot see. */
@NullMarked
package dev.plinth.keyspaces.catalog;

import org.jspecify.annotations.NullMarked;
