package dev.plinth.server.state.storage;

import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.walio.check.BlockDevice;
import dev.plinth.walio.check.Finding;
import dev.plinth.walio.check.Level;
import dev.plinth.walio.check.Mount;
import dev.plinth.walio.check.StorageInspector;
import dev.plinth.walio.check.StorageReport;
import dev.plinth.walio.check.SystemView;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Checks the file systems and devices that hold the member's directories, and reports the findings
 * in the log and the metrics. A starting member does this before it writes anything there. With
 * {@code --strict-storage}, a finding of level "error" prevents the start.
 */
public final class StorageCheck {
    private final SystemView system;
    private final Log log;

    /** The reports by the labels of their folders. */
    private final Map<String, StorageReport> reports = new LinkedHashMap<>();

    private StorageCheck(SystemView system, Log log) {
        this.system = system;
        this.log = log;
    }

    /**
     * Checks the data directory, and the directory of the write-ahead log if it is separate.
     *
     * @throws StartException in strict mode, if a finding could cause data loss
     */
    public static StorageCheck run(SystemView system, ServerConfig config, Log log)
            throws StartException {
        StorageCheck result = new StorageCheck(system, log);
        boolean isStrict = config.storage().isStrict();
        result.check("data", config.identity().dataDir(), isStrict);
        Path walDir = config.identity().walDir();
        if (walDir != null) {
            result.check("wal", walDir, isStrict);
        }
        return result;
    }

    /** Names the device with the write-ahead log, or else the source of its mount. */
    public String logDevice() {
        return Optional.ofNullable(reports.getOrDefault("wal", reports.get("data")))
                .map(StorageReport::facts)
                .flatMap(facts ->
                        facts.device()
                                .map(BlockDevice::name)
                                .or(() -> facts.mount().map(Mount::source)))
                .orElse("unknown");
    }

    /** Adds the findings to a member's metrics. */
    public void register(Metrics metrics) {
        Labeled<Gauge> warnings =
                metrics.gauges(
                        "plinth_storage_warning",
                        "1 for each finding of the storage check at start; docs/hardware.md"
                                + " explains them.",
                        "folder",
                        "check",
                        "level");
        Labeled<Gauge> levels =
                metrics.gauges(
                        "plinth_storage_level",
                        "Most serious finding of the storage check at start: 0 none, 1 info, 2 "
                                + "warning, 3 error.",
                        "folder");
        reports.forEach((folderLabel, report) -> {
            levels.with(folderLabel).set(report.worst().map(StorageCheck::gaugeValue).orElse(0L));
            for (Finding finding : report.findings()) {
                warnings.with(folderLabel, finding.check(), finding.level().word()).set(1);
            }
        });
    }

    private void check(String folderLabel, Path path, boolean isStrict) throws StartException {
        StorageReport report;
        try {
            report = new StorageInspector(system).inspect(path.toAbsolutePath());
        } catch (IOException e) {
            log.warn(
                    "storage cannot be inspected",
                    "path",
                    path.toString(),
                    "error",
                    e.getMessage());
            return;
        }
        log.info("storage", "folder", folderLabel, "found", report.summary());
        reports.put(folderLabel, report);
        for (Finding finding : report.findings()) {
            if (finding.level() != Level.INFO) {
                log.warn(
                        "storage: " + finding.fact(),
                        "folder",
                        folderLabel,
                        "check",
                        finding.check(),
                        "severity",
                        finding.level().word(),
                        "consequence",
                        finding.consequence(),
                        "remedy",
                        finding.remedy());
            }
        }
        if (isStrict && report.isRefusedWhenStrict()) {
            throw new StartException(
                    "--strict-storage: %s is not safe: %s"
                            .formatted(path, report.findings(Level.ERROR).getFirst().line()));
        }
    }

    private static long gaugeValue(Level level) {
        return switch (level) {
            case INFO -> 1;
            case WARNING -> 2;
            case ERROR -> 3;
        };
    }
}
