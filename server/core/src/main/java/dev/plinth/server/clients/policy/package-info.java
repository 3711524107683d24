/**
 * The limits that a store sets for its clients, in addition to those that every store has. The
 * defaults are those of the main store, which accepts all that etcd accepts. The module of the
 * keyspaces has the strict rules.
 */
@NullMarked
package dev.plinth.server.clients.policy;

import org.jspecify.annotations.NullMarked;
