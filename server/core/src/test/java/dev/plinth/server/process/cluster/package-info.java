/**
 * Clusters of processes under faults: kills, pauses, partitions, and disks that hang or are
 * damaged.
 */
@NullMarked
package dev.plinth.server.process.cluster;

import org.jspecify.annotations.NullMarked;
