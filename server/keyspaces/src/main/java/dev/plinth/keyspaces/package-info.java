/** Many stores on the same members. To its clients, each keyspace is a whole etcd. */
@NullMarked
package dev.plinth.keyspaces;

import org.jspecify.annotations.NullMarked;
