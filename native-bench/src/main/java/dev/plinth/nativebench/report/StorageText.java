package dev.plinth.nativebench.report;

import com.google.gson.stream.JsonWriter;
import dev.plinth.walio.check.BlockDevice;
import dev.plinth.walio.check.Ext4Facts;
import dev.plinth.walio.check.Finding;
import dev.plinth.walio.check.Mount;
import dev.plinth.walio.check.StorageFacts;
import dev.plinth.walio.check.StorageReport;
import java.io.IOException;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** Formats a {@link StorageReport} as text and as JSON. */
public final class StorageText {
    private static final int LINE_CHARS_MAX = 88;

    private StorageText() {}

    /** The facts by name, in display order. */
    static Map<String, String> facts(StorageReport report) {
        StorageFacts facts = report.facts();
        Map<String, String> rows = new LinkedHashMap<>();
        rows.put("path", facts.path().toString());
        rows.put("kernel", facts.kernel().toString());
        facts.mount()
                .ifPresent(mount ->
                        rows.put(
                                "file system",
                                mount.type()
                                        + " from "
                                        + mount.source()
                                        + " at "
                                        + mount.mountPoint()));
        facts.mount().ifPresent(mount -> rows.put("mount options", options(mount)));
        facts.ext4()
                .ifPresent(ext4 -> {
                    rows.put("ext4 journal", journal(ext4));
                    rows.put(
                            "ext4 fast commit",
                            ext4.fastCommit().name().toLowerCase(Locale.ROOT)
                                    + " ("
                                    + ext4.fastCommitEvidence()
                                    + ")");
                    if (!ext4.features().isEmpty()) {
                        rows.put("ext4 features", String.join(" ", ext4.features()));
                    }
                });
        facts.device().ifPresent(device -> addDevice(rows, device, /* depth= */ 0));
        facts.device()
                .ifPresent(device ->
                        rows.put(
                                "write zeroes",
                                device.writeZeroes()
                                        ? "kernel and device have FALLOC_FL_WRITE_ZEROES"
                                        : "no FALLOC_FL_WRITE_ZEROES; the log writes its zeros itself"));
        rows.put(
                "space",
                (facts.space().availableBytes() >> 20)
                        + " MiB free of "
                        + (facts.space().totalBytes() >> 20)
                        + " MiB");
        if (facts.swapUsedBytes() > 0) {
            rows.put("swap in use", (facts.swapUsedBytes() >> 20) + " MiB");
        }
        return rows;
    }

    private static String options(Mount mount) {
        return mount.options().stream().distinct().collect(Collectors.joining(","));
    }

    private static String journal(Ext4Facts ext4) {
        return ext4.journal() ? "data=" + ext4.dataMode().orElse("unknown") : "none";
    }

    /** Adds a row for the device, and indented rows for the devices that it is built on. */
    private static void addDevice(Map<String, String> rows, BlockDevice device, int depth) {
        StringBuilder row = new StringBuilder();
        row.append(
                switch (device.cache()) {
                    case VOLATILE -> "volatile write cache";
                    case SAFE -> "no volatile write cache";
                    case UNKNOWN -> "write cache unknown";
                });
        row.append(device.forceUnitAccess() ? ", FUA" : ", no FUA");
        if (device.logicalBlockBytes() > 0) {
            row.append(", blocks ")
                    .append(device.logicalBlockBytes())
                    .append('/')
                    .append(device.physicalBlockBytes());
        }
        if (!device.scheduler().isEmpty()) {
            row.append(", scheduler ").append(device.scheduler());
        }
        if (!device.model().isEmpty()) {
            row.append(", ").append(device.model());
        }
        device.backingFile().ifPresent(file -> row.append(", file ").append(file));
        rows.put("  ".repeat(depth) + "device " + device.name(), row.toString());
        device.lower().forEach(lower -> addDevice(rows, lower, depth + 1));
    }

    public static String text(StorageReport report) {
        StringBuilder text = new StringBuilder();
        facts(report).forEach((name, value) -> text.append("%-18s %s%n".formatted(name, value)));
        text.append(System.lineSeparator());
        if (report.findings().isEmpty()) {
            text.append("No problems found.").append(System.lineSeparator());
        }
        for (Finding finding : report.findings()) {
            text.append(
                    "%-7s %s (%s)%n"
                            .formatted(finding.level().name(), finding.fact(), finding.check()));
            text.append(wrap(finding.consequence()));
            text.append(wrap("→ " + finding.remedy()));
            text.append(System.lineSeparator());
        }
        return text.toString();
    }

    /** Breaks a text into indented lines. */
    private static String wrap(String sentence) {
        StringBuilder lines = new StringBuilder();
        StringBuilder line = new StringBuilder("       ");
        for (String word : List.of(sentence.split(" ", -1))) {
            if (line.length() + 1 + word.length() > LINE_CHARS_MAX) {
                lines.append(line).append(System.lineSeparator());
                line.setLength(0);
                line.append("       ");
            }
            line.append(' ').append(word);
        }
        return lines.append(line).append(System.lineSeparator()).toString();
    }

    public static String json(StorageReport report) {
        return IndentedJson.of(json -> write(report, json));
    }

    static void write(StorageReport report, JsonWriter json) throws IOException {
        StorageFacts facts = report.facts();
        json.beginObject();
        json.name("path").value(facts.path().toString());
        json.name("worst").value(report.worst().map(level -> level.word()).orElse("none"));
        json.name("kernel").value(facts.kernel().toString());
        json.name("fileSystem").value(facts.typeName());
        if (facts.mount().isPresent()) {
            Mount mount = facts.mount().get();
            json.name("mountPoint").value(mount.mountPoint());
            json.name("source").value(mount.source());
            writeStringArray(json, "mountOptions", new LinkedHashSet<>(mount.options()));
        }
        if (facts.ext4().isPresent()) {
            json.name("ext4");
            write(facts.ext4().get(), json);
        }
        if (facts.device().isPresent()) {
            json.name("device");
            write(facts.device().get(), json);
        }
        json.name("availableBytes").value(facts.space().availableBytes());
        json.name("totalBytes").value(facts.space().totalBytes());
        json.name("swapUsedBytes").value(facts.swapUsedBytes());
        json.name("findings").beginArray();
        for (Finding finding : report.findings()) {
            json.beginObject();
            json.name("check").value(finding.check());
            json.name("level").value(finding.level().word());
            json.name("fact").value(finding.fact());
            json.name("consequence").value(finding.consequence());
            json.name("remedy").value(finding.remedy());
            json.endObject();
        }
        json.endArray().endObject();
    }

    private static void writeStringArray(JsonWriter json, String name, Collection<String> words)
            throws IOException {
        json.name(name);
        IndentedJson.writeArrayOnOneLine(
                json,
                row -> {
                    for (String word : words) {
                        row.value(word);
                    }
                });
    }

    private static void write(Ext4Facts ext4, JsonWriter json) throws IOException {
        json.beginObject();
        json.name("journal").value(ext4.journal());
        json.name("dataMode").value(ext4.dataMode().orElse("unknown"));
        json.name("fastCommit").value(ext4.fastCommit().name().toLowerCase(Locale.ROOT));
        json.name("fastCommitEvidence").value(ext4.fastCommitEvidence());
        writeStringArray(json, "features", ext4.features());
        json.endObject();
    }

    private static void write(BlockDevice device, JsonWriter json) throws IOException {
        json.beginObject();
        json.name("name").value(device.name());
        json.name("writeCache").value(device.cache().name().toLowerCase(Locale.ROOT));
        json.name("forceUnitAccess").value(device.forceUnitAccess());
        json.name("writeZeroes").value(device.writeZeroes());
        json.name("rotational").value(device.rotational());
        json.name("logicalBlockBytes").value(device.logicalBlockBytes());
        json.name("physicalBlockBytes").value(device.physicalBlockBytes());
        json.name("scheduler").value(device.scheduler());
        json.name("model").value(device.model());
        json.name("lower").beginArray();
        for (BlockDevice lower : device.lower()) {
            write(lower, json);
        }
        json.endArray().endObject();
    }
}
