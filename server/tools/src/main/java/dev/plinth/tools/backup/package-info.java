/**
 * The parts of a restore: building a database file from a continuous backup or from a stopped
 * member's log, finding the keyspaces' data, and telling the operator what is missing.
 */
@NullMarked
package dev.plinth.tools.backup;

import org.jspecify.annotations.NullMarked;
