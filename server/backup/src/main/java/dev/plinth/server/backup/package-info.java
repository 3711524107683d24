/**
 * The continuous backup of a cluster: a journal on every member, and uploads by the leader. See
 * docs/develop/backup.md.
 */
@NullMarked
package dev.plinth.server.backup;

import org.jspecify.annotations.NullMarked;
