/**
 * Tests of the backup, from a member's journal to a restored file. They are in this module because
 * it also has the reading side.
 */
@NullMarked
package dev.plinth.server.backup;

import org.jspecify.annotations.NullMarked;
