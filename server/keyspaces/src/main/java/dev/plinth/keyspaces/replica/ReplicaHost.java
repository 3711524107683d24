package dev.plinth.keyspaces.replica;

import com.google.protobuf.StringValue;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.ConnectedMember;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerHttp;
import io.grpc.MethodDescriptor;
import java.util.Map;

/**
 * Presents a keyspace's replica to its extensions, such as the backup, as if it were a whole
 * member.
 *
 * @param grpcHandlers collects the gRPC methods that the extensions add
 */
record ReplicaHost(
        OpenedMember opened,
        ConnectedMember member,
        ReplicaNetwork.Attachment network,
        Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                grpcHandlers,
        ReplicaLifecycle lifecycle)
        implements RunningMember {
    @Override
    public ServiceContext services() {
        return member.services();
    }

    @Override
    public PeerTransport transport() {
        return network.transport();
    }

    @Override
    public PeerHttp http() {
        return new PeerHttp(network.dialer());
    }

    @Override
    public void serve(PeerRoute route, PeerRouter.Endpoint endpoint) {
        network.serve(route, endpoint);
    }

    @Override
    public void serve(
            MethodDescriptor<StringValue, StringValue> method,
            UnaryHandler.Method<StringValue> handler) {
        grpcHandlers.put(method, handler);
    }

    @Override
    public Runnable startAgent(Agent agent) {
        return member.loops().startAgent(agent);
    }

    @Override
    public void startAgain(boolean isRepair) {
        // A replica cannot restart the process. It ends, and the controller repairs it or starts it
        // again.
        lifecycle.markStopped(
                isRepair ? Replica.StopReason.Kind.DAMAGED : Replica.StopReason.Kind.FAILED,
                isRepair ? "its files need a repair" : "it has asked for a new start");
    }

    @Override
    public void fail(Throwable cause) {
        lifecycle.markStopped(Replica.StopReason.Kind.FAILED, String.valueOf(cause.getMessage()));
    }
}
