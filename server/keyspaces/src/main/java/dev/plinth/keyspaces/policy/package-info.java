/**
 * The stricter limits that the server's core applies to a keyspace. The main store's root is the
 * operator, and may fill the heap as in etcd. A tenant who did so would end the process for all
 * stores.
 */
@NullMarked
package dev.plinth.keyspaces.policy;

import org.jspecify.annotations.NullMarked;
