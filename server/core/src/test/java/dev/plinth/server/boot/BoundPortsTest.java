package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.boot.takeover.SocketTable;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.testing.QuietLog;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BoundPortsTest {
    @TempDir Path dir;
    @AutoClose private final SocketLoops loops = SocketLoops.open(1);
    private final int peerPort = LoopbackPorts.free();

    private BoundPorts ports(int peer, String clientUrl) throws Exception {
        List<String> flags =
                List.of(
                        "--listen-peer-urls=http://127.0.0.1:" + peer,
                        "--listen-client-urls=" + clientUrl,
                        "--advertise-client-urls=http://127.0.0.1:1");
        return new BoundPorts(
                ConfigRules.buildConfig(new FlagParser(FlagTable.standard()).parse(flags).values())
                        .listeners(),
                loops,
                new SocketTable(QuietLog.create()));
    }

    @Test
    void failedStartGivesBackWhatItHasBound() throws Exception {
        Path file = dir.resolve("socket");
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ServerSocket taken = new ServerSocket(0, 1, loopback);
                BoundPorts ports =
                        ports(
                                peerPort,
                                "unix://" + file + ",http://127.0.0.1:" + taken.getLocalPort())) {
            assertThatThrownBy(() -> ports.bind(dir))
                    .isInstanceOf(StartException.class)
                    .hasMessage(
                            "listen tcp 127.0.0.1:%d: bind: address already in use",
                            taken.getLocalPort());
        }

        assertThat(file).doesNotExist();
        new ServerSocket(peerPort, 1, loopback).close();
    }

    @Test
    void secondStartLeavesTheUnixSocketOfTheRunningMemberAlone() throws Exception {
        Path file = dir.resolve("socket");
        try (BoundPorts running = ports(peerPort, "unix://" + file)) {
            running.bind(dir);

            try (BoundPorts second = ports(LoopbackPorts.free(), "unix://" + file)) {
                second.bind(dir);
            }

            SocketChannel.open(UnixDomainSocketAddress.of(file)).close();
        }
    }

    @Test
    void fileOfAnEndedProcessIsReplaced() throws Exception {
        Path file = Files.createFile(dir.resolve("socket"));
        try (BoundPorts ports = ports(peerPort, "unix://" + file)) {
            ports.bind(dir);

            SocketChannel.open(UnixDomainSocketAddress.of(file)).close();
        }
    }

    @Test
    void unixSocketInANewDataDirectoryIsBoundWhenThatExists() throws Exception {
        Path data = dir.resolve("data");
        try (BoundPorts ports = ports(peerPort, "unix://" + data.resolve("socket"))) {
            ports.bind(data);
            Files.createDirectory(data);

            assertThat(ports.client().getFirst().getOrBindSocket().channel().isActive()).isTrue();
        }
    }

    @Test
    void peerThatIsTurnedAwayDoesNotWait() throws Exception {
        try (BoundPorts ports = ports(peerPort, "http://127.0.0.1:0")) {
            ports.bind(dir);
            try (Socket peer = new Socket(InetAddress.getLoopbackAddress(), peerPort)) {
                ports.peer().getFirst().rejectConnections();

                peer.setSoTimeout(60_000);
                assertThat(peer.getInputStream().read()).isEqualTo(-1);
            }
        }
    }
}
