/** Finds the real etcd programs that tests compare Plinth with, and models how etcd reads files. */
@NullMarked
package dev.plinth.walio.peers;

import org.jspecify.annotations.NullMarked;
