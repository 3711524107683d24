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
        REPLACED,
        CLUSTER,
        MEMBERS,
        COMPARISON_WANTED,
        COPY_WANTED
    }

    /**
     * The events of one turn.
     *
     * @param records keyspaces that have changed in the catalog
     * @param replicas keyspaces whose replica has changed here
     */
    record Batch(Set<Kind> kinds, Set<Long> records, Set<Long> replicas) {
        Batch() {
            this(EnumSet.noneOf(Kind.class), new LinkedHashSet<>(), new LinkedHashSet<>());
        }

        int size() {
            return kinds.size() + records.size() + replicas.size();
        }
    }

    private Batch batch = new Batch();
    private volatile Runnable waker = () -> {};

    /**
     * Sets the action that each event runs to wake or start the controller. It may run on the apply
     * loop, and must not block.
     */
    public void wakeWith(Runnable newWaker) {
        waker = newWaker;
        wake();
    }

    /** Whether another member waits for this one's controller, even if there are no keyspaces. */
    public synchronized boolean isAsked() {
        return batch.kinds().contains(Kind.COMPARISON_WANTED)
                || batch.kinds().contains(Kind.COPY_WANTED);
    }

    @Override
    public void keyspaceChanged(long clusterId) {
        synchronized (this) {
            batch.records().add(clusterId);
        }
        wake();
    }

    void replicaChanged(long clusterId) {
        synchronized (this) {
            batch.replicas().add(clusterId);
        }
        wake();
    }

    @Override
    public void clusterChanged() {
        add(Kind.CLUSTER);
    }

    /** A member was added, changed or removed, or has started. */
    public void membersChanged() {
        add(Kind.MEMBERS);
    }

    @Override
    public void replaced() {
        add(Kind.REPLACED);
    }

    @Override
    public void compared(CatalogChange.Wish wish) {
        switch (wish) {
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
