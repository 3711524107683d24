/** What an operator's monitoring learns about keyspaces. */
@NullMarked
package dev.plinth.keyspaces.metrics;

import org.jspecify.annotations.NullMarked;
