/**
 * {@code plinth bench slow-disk}: what clients notice when the disk of one member of three stops.
 * The code calls that member the <em>sick</em> one.
 */
@NullMarked
package dev.plinth.lab.slowdisk;

import org.jspecify.annotations.NullMarked;
