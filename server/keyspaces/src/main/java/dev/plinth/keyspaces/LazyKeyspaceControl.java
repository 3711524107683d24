package dev.plinth.keyspaces;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A {@link KeyspaceControl} that first starts the member's keyspaces, if they are not running yet,
 * and then passes the change to their controller. The controller does not exist before the first
 * keyspace is created.
 */
record LazyKeyspaceControl(MemberKeyspaces keyspaces) implements KeyspaceControl {
    private <T> CompletionStage<T> call(Function<KeyspaceControl, CompletionStage<T>> change) {
        try {
            return change.apply(keyspaces.ensureRunning().control());
        } catch (StartException e) {
            return CompletableFuture.failedStage(RefusedException.of(e));
        }
    }

    @Override
    public CompletionStage<Keyspace> create(
            String name, Address address, long quotaBytes, @Nullable Path snapshot) {
        return call(control -> control.create(name, address, quotaBytes, snapshot));
    }

    @Override
    public CompletionStage<Keyspace> restore(String name, Path snapshot, long keepMillis) {
        return call(control -> control.restore(name, snapshot, keepMillis));
    }

    @Override
    public CompletionStage<Void> update(
            String name, Address before, Address after, long quotaBytes) {
        return call(control -> control.update(name, before, after, quotaBytes));
    }

    @Override
    public CompletionStage<Void> changeAccessPolicy(AccessPolicy.Decision decision) {
        return call(control -> control.changeAccessPolicy(decision));
    }

    @Override
    public CompletionStage<Void> delete(long clusterId, long keepMillis) {
        return call(control -> control.delete(clusterId, keepMillis));
    }

    @Override
    public CompletionStage<Void> undelete(long clusterId) {
        return call(control -> control.undelete(clusterId));
    }

    @Override
    public CompletionStage<Void> repair(long clusterId) {
        return call(control -> control.repair(clusterId));
    }
}
