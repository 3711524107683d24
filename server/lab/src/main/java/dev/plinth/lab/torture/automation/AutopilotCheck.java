package dev.plinth.lab.torture.automation;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.history.StoreCheck;
import dev.plinth.lab.torture.traffic.TrafficContext;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * The checks of {@code plinth torture --autopilot}: the cluster accepts writes again without an
 * operator's help, and no two voters run their maintenance at the same time.
 */
public final class AutopilotCheck {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final long RETRY_MILLIS = 250;

    private final TrafficContext context;

    public AutopilotCheck(TrafficContext context) {
        this.context = context;
    }

    /**
     * Waits until every member accepts a write, after all faults and calls are over. The cluster
     * may have reached its quota, from which the autopilot must recover. This method helps only by
     * compacting, which is the clients' job in any cluster.
     */
    public void awaitWritable() throws InterruptedException {
        long end = context.clock().getAsLong() + TIMEOUT.toNanos();
        for (StoreAccess member : context.members()) {
            while (true) {
                try {
                    compact(member.client());
                    // This write is not recorded. The prefix tells the check of the history to
                    // accept that.
                    var _ =
                            member.client()
                                    .kv()
                                    .put(
                                            Put.of(
                                                    Bytes.of(StoreCheck.UNRECORDED_PREFIX + "room"),
                                                    Bytes.EMPTY));
                    break;
                } catch (EtcdException e) {
                    if (context.clock().getAsLong() > end) {
                        context.reportViolation(
                                "a cluster with --autopilot needs no person",
                                "%s accepts no write although all faults are over: %s; its log ends with\n%s"
                                        .formatted(
                                                member,
                                                e.getMessage(),
                                                member.member().endOfLog()));
                        return;
                    }
                    Thread.sleep(RETRY_MILLIS);
                }
            }
        }
    }

    private void compact(PlinthClient client) {
        try {
            var _ = client.kv().compact(context.changeLog().lastRevision(), /* physical= */ false);
        } catch (EtcdException _) {
            // It is compacted already, or the next attempt will do it.
        }
    }

    /**
     * Reads the members' logs, and reports a violation wherever two actions of the autopilot
     * overlap in time. Returns a summary of the actions for the report.
     *
     * @param voters the names of the members with a vote
     */
    public String checkNoOverlaps(List<String> voters) throws IOException {
        ActionLog actions = new ActionLog();
        for (StoreAccess member : context.members()) {
            // Read as ISO 8859-1, which accepts any byte, because a killed process may have left
            // half a UTF-8 character.
            try (Stream<String> lines =
                    Files.lines(member.member().logFile(), StandardCharsets.ISO_8859_1)) {
                // Keep only the main store's lines, because the autopilots of different keyspaces
                // do not wait for each other.
                actions.read(member.name(), lines.filter(line -> !line.contains("\"keyspace\":")));
            }
        }
        actions.overlaps(voters)
                .forEach(text -> context.reportViolation("autopilots act one at a time", text));
        return actions.summary();
    }
}
