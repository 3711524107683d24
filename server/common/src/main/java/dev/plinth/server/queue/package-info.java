/** The queue of keys behind etcd's locks and elections, for the server and for plinth ctl. */
@NullMarked
package dev.plinth.server.queue;

import org.jspecify.annotations.NullMarked;
