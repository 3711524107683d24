/**
 * The command line, environment variables and config file of a member, as in etcd. {@link
 * dev.plinth.server.config.FlagTable} lists all flags. {@link
 * dev.plinth.server.config.ServerConfig} contains the resulting immutable settings for the rest of
 * the server, which any thread may read. This package does not open the config file: the caller
 * passes in its content.
 */
@NullMarked
package dev.plinth.server.config;

import org.jspecify.annotations.NullMarked;
