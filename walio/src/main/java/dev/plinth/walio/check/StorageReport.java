package dev.plinth.walio.check;

import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The result of {@link StorageInspector#inspect}: the facts about the storage below a path, and the
 * problems found.
 *
 * @param facts facts about the storage
 * @param findings worst first; findings of the same level in the order in which they are checked
 */
public record StorageReport(StorageFacts facts, List<Finding> findings) {
    public StorageReport {
        findings = List.copyOf(findings);
    }

    /** The worst level found; empty if there are no findings. */
    public Optional<Level> worst() {
        return findings.stream().map(Finding::level).max(Level::compareTo);
    }

    /** Whether a server with {@code --strict-storage} must refuse to use this path. */
    public boolean isRefusedWhenStrict() {
        return worst().filter(level -> level == Level.ERROR).isPresent();
    }

    /** Findings of this level or worse. */
    public List<Finding> findings(Level minLevel) {
        return findings.stream()
                .filter(finding -> finding.level().compareTo(minLevel) >= 0)
                .toList();
    }

    /** The facts as one line for the log. */
    public String summary() {
        StringBuilder line = new StringBuilder(200);
        line.append(facts.path())
                .append(": ")
                .append(facts.typeName())
                .append(" on kernel ")
                .append(facts.kernel());
        facts.ext4()
                .ifPresent(ext4 ->
                        line.append(", journal ")
                                .append(ext4.journal() ? ext4.dataMode().orElse("yes") : "none")
                                .append(", fast commit ")
                                .append(ext4.fastCommit()));
        facts.device().ifPresent(device -> line.append(", ").append(describe(device)));
        line.append(", ")
                .append(facts.space().availableBytes() >> 20)
                .append(" MiB free; findings: ")
                .append(checksAndLevels());
        return line.toString();
    }

    private String checksAndLevels() {
        if (findings.isEmpty()) {
            return "none";
        }
        return findings.stream()
                .map(finding -> finding.check() + " (" + finding.level().word() + ")")
                .collect(Collectors.joining(", "));
    }

    /** A device with the devices below it, such as {@code dm-0 [nvme0n1p2]}. */
    private static String describe(BlockDevice device) {
        String lower =
                device.lower().stream()
                        .map(BlockDevice::name)
                        .collect(Collectors.joining(" ", " [", "]"));
        String cache =
                switch (device.cache()) {
                    case VOLATILE -> "volatile cache";
                    case SAFE -> "no volatile cache";
                    case UNKNOWN -> "cache unknown";
                };
        return device.name()
                + (device.lower().isEmpty() ? "" : lower)
                + " ("
                + cache
                + (device.forceUnitAccess() ? ", FUA" : ", no FUA")
                + ")";
    }
}
