package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.rpc.Call;
import java.net.SocketAddress;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * What the services know about the client of a connection. All calls of the connection share it.
 *
 * @param origin where the calls come from. For a call that this process makes for a remote client,
 *     it is that client
 * @param address null for a caller in this process
 * @param certificateUser the user of calls without a token; null unless client certificates are
 *     used to identify users
 * @param unread the responses that the client has not read yet; null for a caller in this process,
 *     which takes one response at a time
 * @param flowCache remembers the connection's <em>flow</em>: the group of calls with which it
 *     shares a queue in the fair scheduler
 * @param abandonedBytes the memory of its cancelled calls that still wait for a thread
 * @param waitingWrites how many of its writes wait for the member
 * @param hasLoggedIn whether {@link LoginCheck} has seen one of its calls with a valid login
 * @param activity the record of its connection; null if a service makes the calls
 */
public record Client(
        Origin origin,
        @Nullable SocketAddress address,
        @Nullable String certificateUser,
        @Nullable UnreadResponses unread,
        FlowCache flowCache,
        AtomicLong abandonedBytes,
        AtomicInteger waitingWrites,
        AtomicBoolean hasLoggedIn,
        @Nullable ConnectionActivity activity) {
    /**
     * Creates the client of a gRPC connection.
     *
     * @param commonName the common name in the client's certificate; null if there is none
     * @param isCommonNameUser whether that common name identifies the client's user
     */
    public static Client ofConnection(
            SocketAddress address,
            @Nullable String commonName,
            boolean isCommonNameUser,
            ConnectionActivity activity) {
        return new Client(
                Origin.of(address, commonName == null ? "" : commonName),
                address,
                isCommonNameUser ? commonName : null,
                new UnreadResponses(),
                new FlowCache(),
                new AtomicLong(),
                new AtomicInteger(),
                activity.hasLoggedIn(),
                activity);
    }

    /** A client for which a service makes a call. */
    public static Client local(Origin origin, @Nullable String certificateUser) {
        return local(origin, certificateUser, /* activity= */ null);
    }

    /** A client of the JSON gateway. As in etcd, its certificate names no user. */
    public static Client ofGateway(Origin origin, ConnectionActivity activity) {
        return local(origin, /* certificateUser= */ null, activity);
    }

    private static Client local(
            Origin origin,
            @Nullable String certificateUser,
            @Nullable ConnectionActivity activity) {
        return new Client(
                origin,
                /* address= */ null,
                certificateUser,
                /* unread= */ null,
                new FlowCache(),
                new AtomicLong(),
                new AtomicInteger(),
                activity == null ? new AtomicBoolean() : activity.hasLoggedIn(),
                activity);
    }

    public static Client of(Call call) {
        return (Client) call.client();
    }

    /**
     * The user whom the certificate of a call names, or null. A certificate without a common name
     * names the empty user, who has no rights. As in etcd, that user's reads then get "permission
     * denied" instead of "user name is empty", and health checks count that as healthy.
     *
     * <p>A call with the header {@code grpcgateway-accept} has come through a gRPC gateway. It gets
     * no user, because the certificate is the gateway's own, and not that of its client.
     */
    public static @Nullable String certificateUser(Call call) {
        return call.headers().get("grpcgateway-accept") == null ? of(call).certificateUser : null;
    }
}
