package dev.plinth.tools.keyspace;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.api.TestStore;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.replication.member.ClusterCalls;
import io.grpc.MethodDescriptor;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A replica with a real store and no raft. */
record FakeReplica(
        long clusterId,
        long id,
        TestStore store,
        Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                extensionCalls)
        implements Replica {
    @Override
    public boolean isElecting() {
        return false;
    }

    @Override
    public OpenedMember opened() {
        throw new UnsupportedOperationException();
    }

    @Override
    public ServiceContext services() {
        return store.context();
    }

    @Override
    public ClusterCalls clusterCalls() {
        throw new UnsupportedOperationException();
    }

    @Override
    public DiskWatchdog watchdog() {
        return () -> null;
    }

    @Override
    public boolean isAnnounced() {
        return true;
    }

    @Override
    public boolean refusesAsLearner() {
        return false;
    }

    @Override
    public @Nullable StopReason stopReason() {
        return null;
    }

    @Override
    public void update(Keyspace keyspace) {}

    @Override
    public void close() {
        store.close();
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof FakeReplica that && store.equals(that.store);
    }

    @Override
    public int hashCode() {
        return store.hashCode();
    }
}
