package dev.plinth.server.boot.process;

import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.apply.V2DataGuard;
import java.util.Map;
import java.util.Set;

/**
 * Logs warnings about the flags that the operator has set, whether they come from the command line,
 * a file or the environment.
 */
public final class FlagWarnings {
    private static final long REQUEST_BYTES_ADVISED = 10L << 20;
    private static final long QUOTA_BYTES_ADVISED = 32L << 30;

    // Whoever sets less probably means megabytes or kilobytes.
    private static final long REQUEST_BYTES_USUAL_MIN = 16L << 10;
    private static final long QUOTA_BYTES_USUAL_MIN = 16L << 20;

    private static final String V2_DEPRECATED =
            "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is"
                    + " enforced, ignoring user input.";

    /** Flags of etcd 3.7 that no longer exist in 3.8, with etcd's texts. */
    private static final Map<String, String> DEPRECATED =
            Map.of(
                    "max-snapshots",
                    "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
                    "v2-deprecation",
                    V2_DEPRECATED);

    /** The flags that work beside a configuration file. */
    private static final Set<String> USED_BESIDE_FILE = Set.of("config-file", "take-over", "check");

    private FlagWarnings() {}

    /** Names the flags of the command line that a configuration file replaces. */
    public static void logReplacedByFile(FlagValues commandLine, Log log) {
        for (String name : commandLine.givenNames()) {
            if (!USED_BESIDE_FILE.contains(name)) {
                log.warn(
                        "ignoring --" + name + ", because there is a configuration file",
                        "remedy",
                        "put the setting into that file");
            }
        }
    }

    public static void logAll(ServerConfig config, Log log) {
        FlagValues flags = config.flags();
        for (String name : flags.formerNames()) {
            log.warn(
                    "--" + name + " is a former spelling; see --help for the present one",
                    "flag",
                    name);
        }
        for (FlagValues.KeyWarning note : flags.keyWarnings()) {
            log.warn("config file: " + note.key() + " " + note.problem(), "line", note.line());
        }
        for (String name : flags.ignoredNames()) {
            log.warn("ignoring deprecated flag", "flag", name);
        }
        for (GoFlag flag : flags.table().all()) {
            boolean dropsV2 =
                    flag.name().equals("v2-deprecation")
                            && V2DataGuard.mayDrop(config.storage().v2Deprecation());
            if (dropsV2) {
                log.warn(
                        V2_DEPRECATED,
                        "exception",
                        "with this value, Plinth drops data of the v2 API");
            } else if (flags.givenNames().contains(flag.name())) {
                warnIfDeprecatedOrInert(flag, log);
            }
        }
        if (config.maintenance().compactionMode().isEmpty()) {
            log.warn("--auto-compaction-mode is empty, which turns automatic compaction off");
        }
        String retention = config.maintenance().compactionRetention();
        if (config.maintenance().compactionMode().equals("revision")
                && !retention.isEmpty()
                && !ConfigRules.isRetentionNumber(retention)) {
            log.warn(
                    "--auto-compaction-mode=revision counts each nanosecond of a duration as a revision to keep, as in etcd",
                    "auto-compaction-retention",
                    retention,
                    "remedy",
                    "give a number of revisions, or use the mode periodic");
        }
        if (config.listeners().clientHttp().isEmpty()) {
            log.warn(
                    "Running http and grpc server on single port. This is not recommended for"
                            + " production.",
                    "remedy",
                    "--listen-client-http-urls gives HTTP a separate port");
        }
        if (config.storage().quotaBytes() > QUOTA_BYTES_ADVISED) {
            log.warn(
                    "quota exceeds the maximum value",
                    "quota-size-bytes",
                    config.storage().quotaBytes(),
                    "quota-maximum-size-bytes",
                    QUOTA_BYTES_ADVISED,
                    "remedy",
                    "the quota applies, but larger databases are untested; see docs/operate/sizing.md");
        }
        if (config.requests().requestBytesMax() > REQUEST_BYTES_ADVISED) {
            log.warn(
                    "exceeded recommended request limit",
                    "max-request-bytes",
                    config.requests().requestBytesMax(),
                    "recommended-request-bytes",
                    REQUEST_BYTES_ADVISED,
                    "remedy",
                    "store large values elsewhere, and their names here");
        }
        warnIfTiny(
                "quota-backend-bytes", config.storage().quotaBytes(), QUOTA_BYTES_USUAL_MIN, log);
        warnIfTiny(
                "max-request-bytes",
                config.requests().requestBytesMax(),
                REQUEST_BYTES_USUAL_MIN,
                log);
    }

    private static void warnIfTiny(String flag, long bytes, long usualMin, Log log) {
        if (bytes >= 0 && bytes < usualMin) {
            log.warn(
                    "--" + flag + " is so small that ordinary writes may be refused",
                    "bytes",
                    bytes,
                    "remedy",
                    "give the value in bytes, not in kilobytes or megabytes");
        }
    }

    /** Warns if a flag that the operator has set is deprecated, or has no effect in Plinth. */
    private static void warnIfDeprecatedOrInert(GoFlag flag, Log log) {
        String deprecated = DEPRECATED.get(flag.name());
        if (deprecated != null) {
            log.warn(deprecated);
        } else if (flag.status() instanceof GoFlag.Status.Inert(String instead)) {
            log.warn("flag has no effect here", "flag", flag.name(), "instead", instead);
        }
    }
}
