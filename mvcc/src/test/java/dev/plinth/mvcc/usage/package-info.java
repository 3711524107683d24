/** Tests of the sums per prefix. */
@NullMarked
package dev.plinth.mvcc.usage;

import org.jspecify.annotations.NullMarked;
