/** Makes a database file from what a backup has. */
@NullMarked
package dev.plinth.tools.backup;

import org.jspecify.annotations.NullMarked;
