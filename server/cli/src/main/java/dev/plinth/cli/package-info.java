/**
 * The command-line parser of the tools. Each tool describes a tree of commands, and this package
 * uses that description to parse flags in the syntax of Go's library pflag, and to generate help
 * texts, completion scripts and manual pages.
 *
 * <p>It uses neither reflection nor annotations. Most of a short command's time is the start of the
 * JVM and the loading of classes, and reflection would add to that.
 *
 * <p>Syntax, texts and exit codes are those of etcd's tools. Commands that etcd does not have can
 * be {@linkplain dev.plinth.cli.Command#strict strict}: they exit with code 2 after any wrong
 * usage.
 */
@NullMarked
package dev.plinth.cli;

import org.jspecify.annotations.NullMarked;
