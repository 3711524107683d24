/**
 * What a store allows its clients, beyond the limits of every store. The defaults are those of the
 * main store, which accepts all that etcd accepts. The module of the keyspaces has the strict
 * rules.
 */
@NullMarked
package dev.plinth.server.clients.policy;

import org.jspecify.annotations.NullMarked;
