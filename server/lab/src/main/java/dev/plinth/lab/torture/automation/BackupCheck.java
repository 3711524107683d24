package dev.plinth.lab.torture.automation;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.Maintenance.StoreHash;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.lab.torture.cluster.BackupFolder;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.history.StoreCheck;
import dev.plinth.lab.torture.traffic.TrafficContext;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.random.RandomGenerator;

/**
 * The check of {@code plinth torture --backup}. It samples the cluster's hash at random moments of
 * a round. Afterwards it checks that the backup catches up by itself. Then it restores the backup
 * to some of those revisions with {@code plinth util}, and compares the hashes.
 */
public final class BackupCheck implements AutoCloseable {
    // A promise is the text by which the report names a violated guarantee.
    private static final String SAME_HASH_PROMISE = "a restore has the hash that the cluster had";
    private static final String CATCH_UP_PROMISE = "the backup catches up by itself";
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofMinutes(3);
    private static final long RETRY_MILLIS = 500;
    private static final int SAMPLE_PAUSE_MILLIS_MAX = 2_000;
    private static final int RESTORES = 3;

    /**
     * A range of revisions that can be restored.
     *
     * @param history the name of the backup history that contains them. A history is a series of
     *     full copies and changes without a gap
     */
    private record Range(String history, long first, long last) {
        boolean has(long revision) {
            return first <= revision && revision <= last;
        }
    }

    private static final class ToolFailed extends Exception {
        private static final long serialVersionUID = 1L;

        ToolFailed(String message) {
            super(message);
        }
    }

    private final TrafficContext context;
    private final BackupFolder backup;
    private final String launcher;
    private final ProcessReaper reaper;
    private final Path folder;
    private final RandomGenerator random;

    /**
     * The sampled hashes by revision. If a revision is sampled twice, the hash with the higher
     * compact revision is kept.
     */
    private final Map<Long, StoreHash> samples = new ConcurrentSkipListMap<>();

    private final Thread sampler;

    /**
     * Starts to sample hashes.
     *
     * @param launcher the path of {@code plinth}
     * @param folder the folder for the restored files
     */
    public BackupCheck(
            TrafficContext context,
            BackupFolder backup,
            String launcher,
            ProcessReaper reaper,
            Path folder,
            RandomGenerator random) {
        this.context = context;
        this.backup = backup;
        this.launcher = launcher;
        this.reaper = reaper;
        this.folder = folder;
        this.random = random;
        this.sampler = Thread.ofVirtual().name("hash-sampler").start(this::sample);
    }

    private void sample() {
        List<StoreAccess> members = context.members();
        boolean hasKey = false;
        try {
            while (true) {
                Thread.sleep(random.nextInt(SAMPLE_PAUSE_MILLIS_MAX));
                PlinthClient client = members.get(random.nextInt(members.size())).client();
                try {
                    if (!hasKey) {
                        // First write a key that stays. Without any live key, etcd's hash depends
                        // on the progress of a compaction.
                        var _ =
                                client.kv()
                                        .put(
                                                Put.of(
                                                        Bytes.of(
                                                                StoreCheck.UNRECORDED_PREFIX
                                                                        + "kept"),
                                                        Bytes.EMPTY));
                        hasKey = true;
                        continue;
                    }
                    StoreHash hash = client.maintenance().currentHash();
                    samples.merge(
                            hash.revision(),
                            hash,
                            (one, other) ->
                                    one.compactRevision() > other.compactRevision() ? one : other);
                } catch (EtcdException _) {
                    // The member is down.
                }
            }
        } catch (InterruptedException _) {
            // The round is over.
        }
    }

    /**
     * Waits until the backup has the last revision, and then restores some revisions and compares
     * their hashes. Call it when all faults are over. Returns a summary for the report.
     */
    public String check() throws IOException, InterruptedException {
        close();
        long last = context.changeLog().lastRevision();
        try {
            List<Range> ranges = awaitRevision(last);
            if (ranges.stream().noneMatch(range -> range.last() >= last)) {
                context.reportViolation(
                        CATCH_UP_PROMISE,
                        String.format(
                                Locale.ROOT,
                                "revision %d cannot be restored although all faults are over; there is %s",
                                last,
                                ranges));
            }
            return compareSome(ranges);
        } catch (ToolFailed e) {
            context.reportViolation(
                    "what the backup lists can be restored", String.valueOf(e.getMessage()));
            return "failed";
        }
    }

    /**
     * Waits until the backup has this revision or the time is up, and returns the ranges that it
     * lists then.
     */
    private List<Range> awaitRevision(long revision)
            throws IOException, InterruptedException, ToolFailed {
        long end = context.clock().getAsLong() + CATCH_UP_TIMEOUT.toNanos();
        while (true) {
            boolean hasTimedOut = context.clock().getAsLong() > end;
            // Starting the tool is expensive, so wait until a metric suggests that the revision is
            // there.
            if (hasTimedOut || metricsShowBackupOf(revision)) {
                List<Range> ranges = listRanges();
                if (hasTimedOut || ranges.stream().anyMatch(range -> range.last() >= revision)) {
                    return ranges;
                }
            }
            Thread.sleep(RETRY_MILLIS);
        }
    }

    private boolean metricsShowBackupOf(long revision) {
        for (StoreAccess member : context.members()) {
            try {
                if (member.member().metrics().getOrDefault("plinth_backup_revision", 0.0)
                        >= revision) {
                    return true;
                }
            } catch (IOException _) {
                // The next attempt asks again.
            }
        }
        return false;
    }

    private List<Range> listRanges() throws IOException, InterruptedException, ToolFailed {
        List<Range> ranges = new ArrayList<>();
        String listed = runUtil("backup", "list", "--from=" + backup.url(), "--write-out=json");
        for (JsonElement element : JsonParser.parseString(listed).getAsJsonArray()) {
            JsonObject range = element.getAsJsonObject();
            ranges.add(
                    new Range(
                            range.get("history").getAsString(),
                            range.get("firstRevision").getAsLong(),
                            range.get("lastRevision").getAsLong()));
        }
        return ranges;
    }

    /**
     * Compares up to {@link #RESTORES} random samples with their restores. It tries up to twice as
     * many, because some cannot be compared.
     */
    private String compareSome(List<Range> ranges)
            throws IOException, InterruptedException, ToolFailed {
        List<StoreHash> covered = new ArrayList<>(samples.values());
        covered.removeIf(each -> ranges.stream().noneMatch(range -> range.has(each.revision())));
        Collections.shuffle(covered, random);
        int compared = 0;
        for (int i = 0; i < Math.min(covered.size(), 2 * RESTORES) && compared < RESTORES; i++) {
            StoreHash sample = covered.get(i);
            List<Range> rangesWithSample =
                    ranges.stream().filter(range -> range.has(sample.revision())).toList();
            compared +=
                    restoreAndCompare(
                                    sample,
                                    rangesWithSample.get(random.nextInt(rangesWithSample.size())))
                            ? 1
                            : 0;
        }
        return String.format(
                Locale.ROOT,
                "%d restores compared; %d of %d sampled revisions are in its %d ranges",
                compared,
                covered.size(),
                samples.size(),
                ranges.size());
    }

    /**
     * Restores the sample's revision, and reports a violation if its hash differs. Returns false if
     * the hashes cannot be compared, because a compaction lies between them. A compaction changes
     * the hash, but not the revision.
     */
    private boolean restoreAndCompare(StoreHash sample, Range range)
            throws IOException, InterruptedException, ToolFailed {
        Path file = folder.resolve("restored-" + sample.revision() + ".db");
        var _ =
                runUtil(
                        "backup",
                        "restore",
                        "--from=" + backup.url(),
                        "--history=" + range.history(),
                        "--to-revision=" + sample.revision(),
                        "--output=" + file);
        JsonObject json =
                JsonParser.parseString(runUtil("hashkv", file.toString(), "--write-out=json"))
                        .getAsJsonObject();
        StoreHash restored =
                new StoreHash(
                        (int) json.get("hash").getAsLong(),
                        json.get("hashRevision").getAsLong(),
                        json.get("compactRevision").getAsLong());
        // The restore may include a compaction that came after the sample. It may also lack the
        // sample's compaction, but only at the end of a range, where the backup may have ended just
        // before that compaction.
        boolean differsByCompaction =
                restored.revision() == sample.revision()
                        && (restored.compactRevision() > sample.compactRevision()
                                || (restored.compactRevision() < sample.compactRevision()
                                        && sample.revision() == range.last()));
        if (differsByCompaction || restored.equals(sample)) {
            Files.delete(file);
        } else {
            context.reportViolation(
                    SAME_HASH_PROMISE,
                    "the cluster had %s, and %s has %s".formatted(sample, file, restored));
        }
        return !differsByCompaction;
    }

    private String runUtil(String... words) throws IOException, InterruptedException, ToolFailed {
        List<String> command = new ArrayList<>(List.of(launcher, "util"));
        command.addAll(List.of(words));
        Path errors = folder.resolve("util.log");
        Process process =
                reaper.start(
                        new ProcessBuilder(command)
                                .redirectInput(new File("/dev/null"))
                                .redirectError(errors.toFile()));
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new ToolFailed(
                    String.join(" ", command) + ": " + Files.readString(errors).strip());
        }
        return output;
    }

    /** Stops sampling hashes. */
    @Override
    public void close() {
        sampler.interrupt();
        try {
            sampler.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
