/** {@code plinth bench keyspaces}: one cluster with many keyspaces, beside as many clusters. */
@NullMarked
package dev.plinth.lab.keyspaces;

import org.jspecify.annotations.NullMarked;
