package dev.plinth.server.diagnostics;

import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.diagnostics.latency.SlowCallAnalyzer;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.timeline.SpanRing;
import dev.plinth.server.timeline.Timeline;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Clock;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The extension that gives each member the gRPC calls behind {@code plinth ctl du}, {@code top} and
 * {@code doctor}.
 */
public final class InsightProvider implements ExtensionProvider {
    @Override
    public String module() {
        return "plinth-server-diagnostics";
    }

    @Override
    public MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log) {
        return new MemberExtension() {
            @Override
            public void attach(RunningMember member) {
                // Only the main store records slow calls. Keyspaces do not, because recording needs
                // a timer, and its result describes the whole process.
                SlowCallAnalyzer slowCalls =
                        config.identity().isKeyspace() ? null : recordSlowCalls(member, clock, log);
                if (config.identity().isKeyspace()) {
                    registerActivePeersMetric(member);
                }
                InsightService service = new InsightService(member.services(), slowCalls);
                member.serve(InsightCalls.DU, service::du);
                member.serve(InsightCalls.TOP, service::top);
                member.serve(InsightCalls.DOCTOR, service::doctor);
            }
        };
    }

    /**
     * Registers the metric of connected peers for a keyspace's replica, because {@code ctl doctor}
     * reads it. In the main store, the peer connections maintain this metric, but a replica has no
     * connections of its own.
     */
    private static void registerActivePeersMetric(RunningMember replica) {
        replica.opened()
                .context()
                .metrics()
                .gauges(
                        "etcd_network_active_peers",
                        "The current number of active peer connections.",
                        List.of("Local", "Remote"),
                        () -> activePeers(replica));
    }

    private static Map<List<String>, Double> activePeers(RunningMember replica) {
        Membership group = replica.opened().membership();
        Map<List<String>, Double> active = new LinkedHashMap<>();
        for (ClusterMember peer : group.view().list()) {
            if (peer.id() != group.localId()) {
                active.put(
                        List.of(MemberIds.text(group.localId()), MemberIds.text(peer.id())),
                        replica.transport().connectedSinceNanos(peer.id()).isPresent() ? 1.0 : 0.0);
            }
        }
        return active;
    }

    private static SlowCallAnalyzer recordSlowCalls(RunningMember member, Clock clock, Log log) {
        Timeline timeline = member.opened().consensus().timeline();
        WriteAheadLog wal = member.opened().wal();
        if (wal != null) {
            // Record when the log's filler thread prepares the next segment.
            SpanRing filling = timeline.filling();
            wal.observeFiller(filling::begin, nanos -> filling.end(/* value= */ 0, nanos));
        }
        SlowCallAnalyzer analyzer = new SlowCallAnalyzer(timeline, clock, log);
        member.services().measurements().slowCalls().setRecorder(analyzer);
        long periodNanos = SlowCallAnalyzer.TURN_INTERVAL_NANOS;
        var _ =
                member.services()
                        .threads()
                        .timer()
                        .scheduleWithFixedDelay(
                                analyzer::runTurn, periodNanos, periodNanos, TimeUnit.NANOSECONDS);
        return analyzer;
    }
}
