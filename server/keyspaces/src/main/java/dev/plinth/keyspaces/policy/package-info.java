/**
 * The policy that the core is given for a keyspace. The main store's root is the operator, and may
 * fill the heap as in etcd. A tenant who did so would end the process for all.
 */
@NullMarked
package dev.plinth.keyspaces.policy;

import org.jspecify.annotations.NullMarked;
