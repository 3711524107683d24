/**
 * Notices when a leader's process has ended, its heartbeats are late or its disk has stalled, and
 * chooses its successor. The raft loop calls these classes.
 */
@NullMarked
package dev.plinth.server.replication.leadership;

import org.jspecify.annotations.NullMarked;
