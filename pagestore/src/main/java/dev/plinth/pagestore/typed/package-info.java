/**
 * Buckets as sorted maps of strings, numbers or any other type, with iterators and streams. Start
 * at {@link dev.plinth.pagestore.typed.BucketMap}. These classes only use the public methods of
 * buckets and cursors, and add nothing to the file.
 */
@NullMarked
package dev.plinth.pagestore.typed;

import org.jspecify.annotations.NullMarked;
