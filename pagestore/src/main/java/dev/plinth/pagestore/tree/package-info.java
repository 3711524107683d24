/**
 * The copy-on-write B+tree of a bucket: searches, cursors, modified pages ({@link
 * dev.plinth.pagestore.tree.PageNode}), and the work of a commit, which merges, splits and writes
 * them.
 *
 * <p>Any thread may search committed pages. A cursor belongs to one thread. Everything that changes
 * a tree belongs to the single write transaction and the thread that currently uses it. This
 * package knows nothing about files and syncs: it gets pages from {@link
 * dev.plinth.pagestore.file.Pages} and writes to a {@link dev.plinth.pagestore.tree.PageSink}.
 */
@NullMarked
package dev.plinth.pagestore.tree;

import org.jspecify.annotations.NullMarked;
