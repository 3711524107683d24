package dev.plinth.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.WatchRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a client finds a server again that was down for long. */
@Tag("slow")
class ReconnectTest {
    /**
     * With gRPC's growing pauses, the attempt after these would come after 34 s at the earliest.
     * The client needs about 11 s.
     */
    private static final int FAILED_ATTEMPTS = 7;

    @Test
    @Timeout(30)
    void thePausesBetweenAttemptsToConnectStayShort() throws IOException, InterruptedException {
        ServerSocket down = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
        int port = down.getLocalPort();
        try (down;
                PlinthClient client = PlinthClient.of("127.0.0.1:" + port);
                WatchCursor _ = client.watches().open(WatchSpec.key(Bytes.of("key")))) {
            down.setSoTimeout(30_000);
            for (int i = 0; i < FAILED_ATTEMPTS; i++) {
                down.accept().close();
            }
            down.close();
            try (FakeServer server = new FakeServer(port)) {
                WatchRequest request = server.watches.take().asked().take();
                assertThat(request.getCreateRequest().getKey().toStringUtf8()).isEqualTo("key");
            }
        }
    }
}
