package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.conditions.LoopbackCertificate;
import dev.plinth.server.kubernetes.ApiServer;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures the time from creating an object to seeing its event, at a real API server that talks to
 * a follower, with 10 ms between members. Plinth and etcd take turns, so a busy machine slows both.
 */
class ApiServerDistanceIT {
    private static final int OBJECTS = Integer.getInteger("plinth.objects", 100);
    private static final int WARM_UP_OBJECTS = Integer.getInteger("plinth.warmUpObjects", 1000);

    /**
     * No limit unless one is given, because processor time hides the distance on a busy machine.
     */
    private static final double RATIO_MAX =
            Double.parseDouble(System.getProperty("plinth.ratioMax", "Infinity"));

    private static final Duration ROUND_TRIP = Duration.ofMillis(10);
    private static final int WARM_UP_CLIENTS = 8;
    private static final String MAPS = "/api/v1/namespaces/default/configmaps";

    @TempDir Path dir;

    @Test
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    void timesTheEventOfANewObjectBesideEtcd() throws IOException, InterruptedException {
        // Skips the test before anything starts.
        var _ = Peers.fromConda("kube-apiserver");
        try (PeerCluster etcd = start("etcd", Peers.etcd().toString());
                PeerCluster plinth = start("plinth", Launcher.program() + " server");
                ApiServer aboveEtcd = above(etcd);
                ApiServer abovePlinth = above(plinth)) {
            List<PeerProcess> leaders = List.of(etcd.leadingMember(), plinth.leadingMember());
            Creations theirs = new Creations(aboveEtcd.awaitReady());
            Creations ours = new Creations(abovePlinth.awaitReady());
            for (int i = 0; i < OBJECTS; i++) {
                theirs.measure("o" + i);
                ours.measure("o" + i);
            }
            assertThat(List.of(etcd.leadingMember(), plinth.leadingMember())).isEqualTo(leaders);
            double ratio = ours.medianMillis() / theirs.medianMillis();
            System.out.printf(
                    Locale.ROOT,
                    "from creation to event, median of %d: etcd %.1f ms, Plinth %.1f ms, x%.2f%n",
                    OBJECTS,
                    theirs.medianMillis(),
                    ours.medianMillis(),
                    ratio);
            assertThat(ours.medianMillis()).isGreaterThan((double) ROUND_TRIP.toMillis());
            assertThat(ratio).isLessThanOrEqualTo(RATIO_MAX);
        }
    }

    private PeerCluster start(String name, String command)
            throws IOException, InterruptedException {
        return PeerCluster.start(name, command, dir, 3, new Conditions(true, 0, 0, ROUND_TRIP));
    }

    private ApiServer above(PeerCluster cluster) throws IOException {
        LoopbackCertificate tls = Objects.requireNonNull(cluster.certificate());
        return new ApiServer(
                dir,
                new ApiServer.Storage(
                        List.of(cluster.follower().clientUrl()),
                        tls.certificate(),
                        tls.certificate(),
                        tls.key()));
    }

    /** The objects of one API server. */
    private static final class Creations {
        private final ApiServer api;
        private final Iterator<String> events;
        private final List<Long> nanos = new ArrayList<>();

        Creations(ApiServer api) {
            this.api = api;
            List<CompletableFuture<Void>> clients = new ArrayList<>();
            for (int i = 0; i < WARM_UP_CLIENTS; i++) {
                int first = i;
                clients.add(
                        inBackground(() -> {
                            for (int n = first; n < WARM_UP_OBJECTS; n += WARM_UP_CLIENTS) {
                                create("w" + n, "no");
                            }
                        }));
            }
            clients.forEach(CompletableFuture::join);
            this.events = api.lines(MAPS + "?watch=1&labelSelector=measured%3Dyes").iterator();
        }

        private static CompletableFuture<Void> inBackground(Runnable work) {
            return CompletableFuture.runAsync(work, Thread::startVirtualThread);
        }

        private void create(String name, String isMeasured) {
            String map =
                    """
                    {"metadata": {"name": "%s", "labels": {"measured": "%s"}}, "data": {"text": "%s"}}
                    """
                            .formatted(name, isMeasured, "x".repeat(1000));
            assertThat(api.send("POST", MAPS, map).statusCode()).isEqualTo(201);
        }

        void measure(String name) throws InterruptedException {
            // Keeps the calls from falling into step with the members' heartbeats.
            TimeUnit.NANOSECONDS.sleep(ThreadLocalRandom.current().nextLong(ROUND_TRIP.toNanos()));
            long start = System.nanoTime();
            CompletableFuture<Void> created = inBackground(() -> create(name, "yes"));
            String event = events.next();
            nanos.add(System.nanoTime() - start);
            created.join();
            assertThat(event).contains("\"ADDED\"", "\"name\":\"" + name + "\"");
        }

        double medianMillis() {
            return nanos.stream().sorted().toList().get(nanos.size() / 2) / 1e6;
        }
    }
}
