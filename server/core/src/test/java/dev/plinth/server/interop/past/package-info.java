/** Tests the move to Plinth with data directories that old versions of etcd have used for long. */
@NullMarked
package dev.plinth.server.interop.past;

import org.jspecify.annotations.NullMarked;
