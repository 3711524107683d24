/**
 * The command-line parser of the tools. Each tool describes a tree of commands, and this package
 * uses that description to parse flags in the syntax of Go's library pflag, and to generate help
 * texts, completion scripts and manual pages.
 *
 * <p>It uses neither reflection nor annotations, because a tool runs for a tenth of a second and
 * with them, building its commands would take most of its time.
 *
 * <p>Syntax, texts and exit codes are those of etcd's tools. Commands that etcd does not have can
 * be {@linkplain dev.plinth.cli.Command#strict strict}.
 */
@NullMarked
package dev.plinth.cli;

import org.jspecify.annotations.NullMarked;
