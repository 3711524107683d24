package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import dev.plinth.server.harness.Http;
import dev.plinth.server.testing.NamedCall;
import dev.plinth.tools.replay.TestServer;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The proxy beside the one of etcd, both before the same member of etcd. */
class ProxyBesideEtcdIT {
    private static final int WATCHES = 5;
    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    @TempDir private Path folder = Path.of("");

    private final String member = EtcdProcesses.address();
    private final String theirs = EtcdProcesses.address();
    private final String ours = EtcdProcesses.address();

    private List<String> words(String address) {
        return List.of(
                "grpc-proxy",
                "start",
                "--endpoints=" + member,
                "--listen-addr=" + address,
                "--advertise-client-url=" + address,
                "--namespace=app/",
                "--resolver-prefix=/px",
                "--resolver-ttl=5");
    }

    @Test
    @Timeout(value = 5, unit = TimeUnit.MINUTES)
    void bothEnterOneDirectoryAndShareWatches() throws Exception {
        try (TestServer etcd = EtcdProcesses.member(folder, "http://" + member)) {
            etcd.awaitReady();
            try (TestServer _ = EtcdProcesses.start(words(theirs), folder);
                    ProxyRun.Running own = new ProxyRun().start(words(ours));
                    PlinthClient direct = PlinthClient.of(member)) {
                own.awaitReady();
                assertThat(membersOf(ours)).hasSize(2);
                assertThat(membersOf(theirs)).isEqualTo(membersOf(ours));
                List<String> entries =
                        direct.kv().range(Range.prefix(Bytes.of("app//px/"))).items().stream()
                                .map(entry -> entry.key() + " " + entry.value())
                                .map(entry -> entry.replace(ours, "PROXY").replace(theirs, "PROXY"))
                                .toList();
                assertThat(entries).hasSize(2).containsOnly(entries.getFirst());
                watchTogether(theirs);
                watchTogether(ours);
                assertThat(metrics(ours))
                        .contains("etcd_grpc_proxy_events_coalescing_total " + (WATCHES - 1));
                assertThat(readsThrough(ours)).isEqualTo(readsThrough(theirs));
                assertThat(cached(metrics(ours))).isEqualTo(cached(metrics(theirs)));
                assertThat(renewalsThrough(ours)).isEqualTo(renewalsThrough(theirs));
                assertThat(described(metrics(ours))).isEqualTo(described(metrics(theirs)));
                for (String method :
                        List.of("etcdserverpb.Nothing/Range", "etcdserverpb.KV/Nothing", "Range")) {
                    assertThat(refusal(ours, method)).isEqualTo(refusal(theirs, method));
                }
            }
        }
    }

    private List<String> readsThrough(String proxy) {
        try (CachedReads reads = new CachedReads(proxy, member, "app/")) {
            return reads.all();
        }
    }

    private static List<String> renewalsThrough(String proxy) throws InterruptedException {
        try (RenewedLeases leases = new RenewedLeases(proxy)) {
            return leases.all();
        }
    }

    /** What a client is told that calls a method which does not exist. */
    private static String refusal(String proxy, String method) {
        ManagedChannel channel = NettyChannelBuilder.forTarget(proxy).usePlaintext().build();
        try {
            return NamedCall.refusal(channel, method);
        } finally {
            channel.shutdownNow();
        }
    }

    /** Names and addresses of all members that a proxy tells of, when it knows of both proxies. */
    private static List<String> membersOf(String proxy) {
        try (PlinthClient client = PlinthClient.of(proxy)) {
            long end = System.nanoTime() + LIMIT_NANOS;
            while (true) {
                List<String> members =
                        client.cluster().members().stream()
                                .map(member -> member.name() + " " + member.clientUrls())
                                .sorted()
                                .toList();
                if (members.size() > 1 || System.nanoTime() - end > 0) {
                    return members;
                }
                LockSupport.parkNanos(RETRY_NANOS);
            }
        }
    }

    /** Several clients watch a key, and all see its change. */
    private static void watchTogether(String proxy) {
        List<PlinthClient> clients = new ArrayList<>();
        try {
            List<WatchCursor> watches = new ArrayList<>();
            for (int i = 0; i < WATCHES; i++) {
                PlinthClient client = PlinthClient.of(proxy);
                clients.add(client);
                WatchCursor watch = client.watches().open(WatchSpec.key(Bytes.of("k")));
                assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
                watches.add(watch);
            }
            clients.getFirst().kv().put(Bytes.of("k"), Bytes.of(proxy));
            for (WatchCursor watch : watches) {
                assertThat(watch.next()).isInstanceOf(WatchSignal.Batch.class);
            }
        } finally {
            clients.forEach(PlinthClient::close);
        }
    }

    private static List<String> metrics(String proxy) {
        return Http.get(proxy, "/proxy/metrics")
                .lines()
                .filter(line -> line.contains("etcd_grpc_proxy_"))
                .toList();
    }

    private static List<String> described(List<String> metrics) {
        return metrics.stream().filter(line -> line.startsWith("#")).toList();
    }

    private static List<String> cached(List<String> metrics) {
        return metrics.stream().filter(line -> line.startsWith("etcd_grpc_proxy_cache_")).toList();
    }
}
