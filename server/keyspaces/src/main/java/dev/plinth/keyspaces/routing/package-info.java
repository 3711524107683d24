/** How a client's connection finds its store, and what it may do there. */
@NullMarked
package dev.plinth.keyspaces.routing;

import org.jspecify.annotations.NullMarked;
