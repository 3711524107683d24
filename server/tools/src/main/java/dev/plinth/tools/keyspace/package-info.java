/** The subcommands of {@code plinth ctl keyspace}. */
@NullMarked
package dev.plinth.tools.keyspace;

import org.jspecify.annotations.NullMarked;
