/** The encodings of the two streams on which members exchange raft's messages. */
@NullMarked
package dev.plinth.server.peer.codec;

import org.jspecify.annotations.NullMarked;
