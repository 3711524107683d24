/** The launcher, and the commands in the documents, as a user starts them. */
@NullMarked
package dev.plinth.launcher;

import org.jspecify.annotations.NullMarked;
