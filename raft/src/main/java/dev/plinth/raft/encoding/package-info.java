/**
 * Unsigned numbers, varints and quoted text, in the formats of etcd's raft library. The module does
 * not export this package.
 */
@NullMarked
package dev.plinth.raft.encoding;

import org.jspecify.annotations.NullMarked;
