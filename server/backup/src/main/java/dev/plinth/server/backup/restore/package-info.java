/**
 * Finds a state in a backup and reads it. The tools use this package for restores, and the
 * simulator uses it to check what members report about their backup. See docs/develop/backup.md.
 */
@NullMarked
package dev.plinth.server.backup.restore;

import org.jspecify.annotations.NullMarked;
