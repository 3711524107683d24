/**
 * The proposals that a member makes by itself: its own attributes, the root user, the end of
 * expired leases, and automatic compaction.
 *
 * <p>Like clients, these tasks propose through {@code LocalMember}. One thread runs them all, so
 * they must not block. Only {@code RootUserBootstrap} blocks, once, while the member starts.
 */
@NullMarked
package dev.plinth.server.replication.maintenance;

import org.jspecify.annotations.NullMarked;
