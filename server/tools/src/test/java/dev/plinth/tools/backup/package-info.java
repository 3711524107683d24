/**
 * Process tests of the backup: real members, the real tools, and the programs that they work with.
 */
@NullMarked
package dev.plinth.tools.backup;

import org.jspecify.annotations.NullMarked;
