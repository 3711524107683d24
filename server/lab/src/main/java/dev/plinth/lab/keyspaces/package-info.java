/**
 * {@code plinth bench keyspaces}: compares one cluster that has many keyspaces with the same number
 * of separate clusters.
 */
@NullMarked
package dev.plinth.lab.keyspaces;

import org.jspecify.annotations.NullMarked;
