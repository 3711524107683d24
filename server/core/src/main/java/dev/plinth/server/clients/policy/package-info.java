/**
 * The limits for clients that differ from store to store. The defaults are those of the main store,
 * which accepts all that etcd accepts. The keyspaces module supplies stricter limits for keyspaces.
 */
@NullMarked
package dev.plinth.server.clients.policy;

import org.jspecify.annotations.NullMarked;
