package dev.plinth.server.clients.status;

import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.timeline.SlowSyncs;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Tells the operator about a disk that stalls or stutters, since clients may not notice it. A
 * process has one reporter, which covers the main store and all keyspaces. It reads only memory, so
 * it works while the disk hangs.
 *
 * <p>One thread calls {@link #logChanges}, and that thread must never wait for the disk.
 */
public final class DiskStallReporter {
    /** How often {@link #logChanges} is meant to run. */
    public static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The pause between two warnings about a stall, whether it is the same one or the next. */
    private static final long STALL_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final long STUTTER_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final String REMEDY =
            "check the kernel log and the storage behind the device; stop no other member"
                    + " meanwhile; see docs/operate/slow-disk.md";

    /**
     * Where the member's logs are.
     *
     * @param device the name of the block device or of the mount's source
     */
    public record Location(String directory, String device) {}

    private final LocalMember member;
    private final OtherStores otherStores;
    private final SlowSyncs slowSyncs;
    private final Location location;
    private final Clock clock;
    private final Log log;

    private long nextStallLineNanos;
    private long nextBlockedLineNanos;
    private long nextStutterLineNanos;

    /** The length of the present stall so far; 0 unless the log has mentioned it. */
    private long loggedStallNanos;

    public DiskStallReporter(
            LocalMember member,
            OtherStores otherStores,
            SlowSyncs slowSyncs,
            Location location,
            Clock clock,
            Log log) {
        this.member = member;
        this.otherStores = otherStores;
        this.slowSyncs = slowSyncs;
        this.location = location;
        this.clock = clock;
        this.log = log.with("wal-dir", location.directory()).with("device", location.device());
        nextStallLineNanos = clock.monotonicNanos();
        nextBlockedLineNanos = nextStallLineNanos;
        nextStutterLineNanos = nextStallLineNanos;
    }

    /** Adds the metric that names the disk. */
    public void registerLocation(Metrics metrics) {
        metrics.gauges(
                "plinth_wal_location",
                "Always 1. The labels name the log's directory and its device.",
                List.of("directory", "device"),
                () -> Map.of(List.of(location.directory(), location.device()), 1.0));
    }

    /** Logs the begin and the end of a stall, that calls are sent away, and a stuttering disk. */
    public void logChanges() {
        long now = clock.monotonicNanos();
        List<DiskStatus> stalled =
                Stream.concat(Stream.of(member.disk()), otherStores.logs().stalled().stream())
                        .filter(DiskStatus::isStalled)
                        .toList();
        if (!stalled.isEmpty()) {
            logStall(stalled, now);
        } else if (loggedStallNanos > 0) {
            log.info("the disk has caught up", "stalled-for", GoDuration.format(loggedStallNanos));
            loggedStallNanos = 0;
            // The stall counts among the slow syncs, and has had its lines.
            nextStutterLineNanos = now + STUTTER_PAUSE_NANOS;
        } else if (now - nextStutterLineNanos >= 0
                && slowSyncs.share(now) >= SlowSyncs.STUTTER_SHARE) {
            nextStutterLineNanos = now + STUTTER_PAUSE_NANOS;
            log.warn(
                    "the disk stutters: slow syncs of the log took much of the last minute",
                    "percent",
                    Math.round(100 * slowSyncs.share(now)),
                    "remedy",
                    REMEDY);
        }
    }

    private void logStall(List<DiskStatus> stalled, long now) {
        long nanos = stalled.stream().mapToLong(DiskStatus::stalledNanos).max().orElseThrow();
        long blocked = stalled.stream().filter(DiskStatus::isBlocked).count();
        boolean isBlockedLineDue = blocked > 0 && now - nextBlockedLineNanos >= 0;
        if (!isBlockedLineDue && now - nextStallLineNanos < 0) {
            loggedStallNanos = loggedStallNanos > 0 ? Math.max(loggedStallNanos, nanos) : 0;
            return;
        }
        nextStallLineNanos = now + STALL_PAUSE_NANOS;
        if (blocked > 0) {
            nextBlockedLineNanos = nextStallLineNanos;
        }
        loggedStallNanos = Math.max(loggedStallNanos, nanos);
        log.warn(
                blocked > 0
                        ? "the disk stalls, and this member sends calls away"
                        : "the disk stalls",
                "stalled-for",
                GoDuration.format(nanos),
                "stalled-stores",
                stalled.size(),
                "stores-that-send-calls-away",
                blocked,
                "unstored-bytes",
                stalled.stream().mapToLong(DiskStatus::unstoredBytes).sum(),
                "consequence",
                DiskStatus.describeSpareVoters(member.spareVoters(/* hasStalledDisk= */ true)),
                "remedy",
                REMEDY);
    }
}
