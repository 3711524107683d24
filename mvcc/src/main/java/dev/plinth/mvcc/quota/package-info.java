/**
 * Limits on the keys below a prefix: how to set them, what counts, and whether a change would
 * exceed one. The store does the counting; the server rejects requests.
 *
 * <p>Only the apply loop counts; any thread may read.
 */
@NullMarked
package dev.plinth.mvcc.quota;

import org.jspecify.annotations.NullMarked;
