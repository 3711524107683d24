/**
 * The client for the tools. It adds etcdctl's behaviour and messages to {@code
 * dev.plinth.client.engine}.
 */
@NullMarked
package dev.plinth.tools.client;

import org.jspecify.annotations.NullMarked;
