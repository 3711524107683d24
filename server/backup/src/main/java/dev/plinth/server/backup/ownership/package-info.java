/**
 * Works out which cluster has written which part of a backup, and which cluster has taken the place
 * of which. The server and the tools use the same rules. See docs/develop/backup.md.
 */
@NullMarked
package dev.plinth.server.backup.ownership;

import org.jspecify.annotations.NullMarked;
