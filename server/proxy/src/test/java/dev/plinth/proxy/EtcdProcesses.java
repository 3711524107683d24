package dev.plinth.proxy;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.replay.TestServer;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Starts members and proxies of the real etcd. */
final class EtcdProcesses {
    private EtcdProcesses() {}

    /** An address on the loopback device that nobody listens on. */
    static String address() {
        return "127.0.0.1:" + LoopbackPorts.free();
    }

    /** Starts etcd with these arguments. */
    static TestServer start(List<String> words, Path folder) throws IOException {
        List<String> command = new ArrayList<>(List.of(Peers.etcd().toString()));
        command.addAll(words);
        return TestServer.start(command, folder);
    }

    /** Starts the only member of a cluster; it serves clients at {@code url}. */
    static TestServer member(Path folder, String url, String... more) throws IOException {
        String peer = "http://" + address();
        List<String> words =
                new ArrayList<>(
                        List.of(
                                "--data-dir=" + folder.resolve("data"),
                                "--listen-client-urls=" + url,
                                "--advertise-client-urls=" + url,
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--initial-cluster=default=" + peer));
        words.addAll(List.of(more));
        return start(words, folder);
    }
}
