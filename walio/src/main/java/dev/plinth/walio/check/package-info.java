/**
 * Checks the storage below a data directory: does an acknowledged write survive a power loss there?
 *
 * <p>{@link dev.plinth.walio.check.StorageInspector} follows a path to its mount, its file system
 * and the block devices below it, and reads what the kernel says about each. For every known
 * problem it creates a {@link dev.plinth.walio.check.Finding} with the consequence and a remedy. An
 * <em>error</em> can lose acknowledged writes. A <em>warning</em> means that availability or speed
 * is at risk, or that durability depends on something that we cannot verify. An <em>info</em> is
 * good to know.
 *
 * <p>The check measures nothing; {@code plinth disk bench} does that. It changes nothing, apart
 * from up to two temporary files: one to learn the alignment of direct writes, and one to test with
 * a sync whether ext4's fast commit is on. It never throws because of something unreadable: the
 * facts then say "unknown". All input comes through {@link dev.plinth.walio.check.SystemView}. The
 * server runs the check at start, on the starting thread.
 */
@NullMarked
package dev.plinth.walio.check;

import org.jspecify.annotations.NullMarked;
