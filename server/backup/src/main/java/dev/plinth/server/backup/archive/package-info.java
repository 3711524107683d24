/**
 * The stored form of a backup, which the server writes and the tools read. See
 * docs/develop/backup.md.
 */
@NullMarked
package dev.plinth.server.backup.archive;

import org.jspecify.annotations.NullMarked;
