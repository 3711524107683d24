/**
 * The stricter limits that the server's core applies to a keyspace. In the main store, the user
 * root is the operator, and may fill the heap as in etcd. A keyspace's tenant must not be able to
 * do that, because it would end the process for all stores.
 */
@NullMarked
package dev.plinth.keyspaces.policy;

import org.jspecify.annotations.NullMarked;
