/** Asks a majority to confirm the leadership, in rounds, so that reads are linearizable. */
@NullMarked
package dev.plinth.server.replication.reads;

import org.jspecify.annotations.NullMarked;
