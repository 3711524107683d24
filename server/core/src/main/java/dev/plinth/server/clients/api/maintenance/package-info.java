/** The services Maintenance and Health: status, alarms, hashes, snapshots and defragmentation. */
@NullMarked
package dev.plinth.server.clients.api.maintenance;

import org.jspecify.annotations.NullMarked;
