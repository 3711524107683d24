/**
 * The command-line parser of the tools. Each tool describes a tree of commands, and this package
 * uses that description for flags in the syntax of Go's library pflag, for help texts, completion
 * scripts and manual pages.
 *
 * <p>It uses neither reflection nor annotations, because a tool runs for a tenth of a second and
 * most of that would be spent building its commands.
 *
 * <p>Syntax, texts and exit codes are those of etcd's tools. Commands that etcd does not have can
 * be {@linkplain dev.plinth.cli.Command#strict strict}.
 */
@NullMarked
package dev.plinth.cli;

import org.jspecify.annotations.NullMarked;
