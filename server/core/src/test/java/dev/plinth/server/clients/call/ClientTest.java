package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.rpc.Headers;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class ClientTest {
    private static @Nullable String user(boolean namesUsers, String... headers) {
        Client alice =
                Client.ofConnection(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 1),
                        "alice",
                        namesUsers,
                        new ConnectionActivity());
        return Client.certificateUser(
                new FakeCall(KVGrpc.getRangeMethod(), Headers.of(List.of(headers)), alice));
    }

    /** A gateway has its own certificate, and forwards the calls of anybody. */
    @Test
    void certificateGivesNoRightsToCallsThroughAGateway() {
        assertThat(user(true)).isEqualTo("alice");
        assertThat(user(true, "grpcgateway-accept", "application/json")).isNull();
    }

    @Test
    void certificateGivesNoRightsUnlessTheListenerSaysSo() {
        assertThat(user(false)).isNull();
    }
}
