/** Reads a backup: which moments it can restore, and the database or the keys at one of them. */
@NullMarked
package dev.plinth.tools.backup;

import org.jspecify.annotations.NullMarked;
