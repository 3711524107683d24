package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.CatalogStore;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Collects the events that the {@link ReplicaController} handles in its next turn, and wakes it.
 * This object exists before the controller does, and also on members that never start one.
 * Thread-safe.
 */
public final class ControllerEvents implements CatalogStore.Listener {
    /**
     * The events that concern no single keyspace. Each is set by one of the listener methods below.
     */
    enum Kind {
        /** The whole catalog was loaded or replaced. */
        REPLACED,

        /**
         * A part of the catalog has changed that belongs to no keyspace, such as the access policy.
         */
        CLUSTER,

        /** A member was added, changed or removed, or has started. */
        MEMBERS,

        /**
         * Another member's catalog is behind, and that member asks how many log entries this
         * catalog has seen (its <em>serial</em>).
         */
        COMPARISON_WANTED,

        /** Another member's catalog is behind, and that member asks for a copy of this one. */
        COPY_WANTED
    }

    /**
     * The events of one turn.
     *
     * @param changedKeyspaces the cluster IDs of the keyspaces that have changed in the catalog
     * @param changedReplicas the cluster IDs of the keyspaces whose replica on this member has
     *     changed
     */
    record Batch(Set<Kind> kinds, Set<Long> changedKeyspaces, Set<Long> changedReplicas) {
        Batch() {
            this(EnumSet.noneOf(Kind.class), new LinkedHashSet<>(), new LinkedHashSet<>());
        }

        int size() {
            return kinds.size() + changedKeyspaces.size() + changedReplicas.size();
        }
    }

    private Batch batch = new Batch();
    private volatile Runnable waker = () -> {};

    /**
     * Sets the action that each event runs to wake or start the controller. It also runs once now,
     * for earlier events. It may run on the apply loop, and must not block.
     */
    public void wakeWith(Runnable newWaker) {
        waker = newWaker;
        wake();
    }

    /** Whether another member waits for this one's controller, even if there are no keyspaces. */
    public synchronized boolean hasPeerRequest() {
        return batch.kinds().contains(Kind.COMPARISON_WANTED)
                || batch.kinds().contains(Kind.COPY_WANTED);
    }

    @Override
    public void keyspaceChanged(long clusterId) {
        synchronized (this) {
            batch.changedKeyspaces().add(clusterId);
        }
        wake();
    }

    void replicaChanged(long clusterId) {
        synchronized (this) {
            batch.changedReplicas().add(clusterId);
        }
        wake();
    }

    @Override
    public void clusterChanged() {
        add(Kind.CLUSTER);
    }

    /** Notes that a member was added, changed or removed, or has started. */
    public void membersChanged() {
        add(Kind.MEMBERS);
    }

    @Override
    public void catalogReplaced() {
        add(Kind.REPLACED);
    }

    @Override
    public void serialsDiffer(CatalogChange.WantedReply wantedReply) {
        switch (wantedReply) {
            // Nobody wants an answer, but this member may have learned that its own catalog is
            // behind.
            case NOTHING -> wake();
            case COMPARISON -> add(Kind.COMPARISON_WANTED);
            case COPY -> add(Kind.COPY_WANTED);
        }
    }

    private void add(Kind kind) {
        synchronized (this) {
            batch.kinds().add(kind);
        }
        wake();
    }

    void wake() {
        waker.run();
    }

    synchronized Batch take() {
        Batch taken = batch;
        batch = new Batch();
        return taken;
    }
}
