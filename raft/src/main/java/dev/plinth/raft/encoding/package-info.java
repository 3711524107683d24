/** Unsigned numbers, varints and quoted text, as etcd's raft library has them. Not exported. */
@NullMarked
package dev.plinth.raft.encoding;

import org.jspecify.annotations.NullMarked;
