/** One keyspace on one member: its files, its raft node and its services. */
@NullMarked
package dev.plinth.keyspaces.replica;

import org.jspecify.annotations.NullMarked;
