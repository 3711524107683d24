package dev.plinth.server.sockets;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;

class FreePortsTest {
    @Test
    void reservedPortsGoToNobodyElseAndTakeListeners() throws IOException {
        try (FreePorts ports = FreePorts.reserve(3)) {
            for (int i = 0; i < 3; i++) {
                assertThat(ports.get(i)).isEqualTo(ports.get(0) + i).isLessThan(32_768);
                assertThat(FreePorts.tryReserve(ports.get(i), 1)).isNull();
                listen(ports.get(i)).close();
            }
            assertThatThrownBy(() -> ports.get(3)).isInstanceOf(IndexOutOfBoundsException.class);
        }
    }

    @Test
    void aPortWithAListenerIsNotFreeAndAFailedAttemptKeepsNothing() throws IOException {
        FreePorts ports = FreePorts.reserve(2);
        try (ServerSocket _ = listen(ports.get(1))) {
            ports.close();
            assertThat(FreePorts.tryReserve(ports.get(0), 2)).isNull();
            try (FreePorts again = FreePorts.tryReserve(ports.get(0), 1)) {
                assertThat(again).isNotNull();
            }
        }
    }

    private static ServerSocket listen(int port) throws IOException {
        return new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
    }
}
