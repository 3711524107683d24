/**
 * Finds a state in a backup and reads it. The tools restore with this, and the simulator checks
 * with it what members report. See docs/develop/backup.md.
 */
@NullMarked
package dev.plinth.server.backup.restore;

import org.jspecify.annotations.NullMarked;
