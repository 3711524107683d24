/**
 * Brings this member's replicas in line with the catalog, and carries out the operator's changes.
 * Read {@link dev.plinth.keyspaces.controller.ReplicaController} first, and then {@code
 * ReplicaReconciler}.
 */
@NullMarked
package dev.plinth.keyspaces.controller;

import org.jspecify.annotations.NullMarked;
