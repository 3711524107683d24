package dev.plinth.tools.util;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.restore.ContentCheck;
import dev.plinth.server.backup.restore.HistoryChoice.Extent;
import dev.plinth.server.backup.restore.HistorySummary;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.SafeText;
import dev.plinth.tools.print.Table;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Runs {@code plinth util backup list}, which shows the periods that a continuous backup can
 * restore, and {@code backup verify}, which also reads and checks every object.
 */
record BackupSurvey(Console console) {
    static final String FOR_ONE = "For one of them, add /keyspaces/NAME to the path of --from.";

    private static final List<String> HEADERS =
            List.of(
                    "history",
                    "from revision",
                    "from time",
                    "to revision",
                    "to time",
                    "copies",
                    "size",
                    "cluster");

    private record Found(Extent extent, ContentCheck check, HistorySummary survey) {}

    private record Size(String store, long bytes) {}

    void list(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        if (flags.isOn("sizes")) {
            showSizes(source.archive(), flags);
            return;
        }
        var _ = show(source, flags, false);
        noteKeyspaces(source);
    }

    private void showSizes(Archive main, ParsedFlags flags) throws IOException, ToolFailure {
        boolean isJson = isJson(flags);
        if (flags.isGiven("history")) {
            throw ToolFailure.arguments("--sizes covers all histories, so leave out --history");
        }
        List<Size> sizes = new ArrayList<>(List.of(new Size(Catalog.MAIN, main.storedBytes())));
        for (String name : main.keyspaces()) {
            sizes.add(new Size(SafeText.of(name), main.ofKeyspace(name).storedBytes()));
        }
        if (sizes.stream().allMatch(each -> each.bytes() == 0)) {
            throw ToolFailure.error("there is no backup at this URL");
        }
        sizes.sort(Comparator.comparingLong(Size::bytes).reversed());
        List<List<String>> rows =
                sizes.stream()
                        .map(each -> List.of(each.store(), ByteSizes.text(each.bytes())))
                        .toList();
        console.print(
                isJson
                        ? new Gson().toJson(sizes) + "\n"
                        : Table.draw(List.of("store", "size"), rows));
    }

    private static boolean isJson(ParsedFlags flags) throws ToolFailure {
        String format = flags.text("write-out");
        if (!List.of("simple", "table", "json").contains(format)) {
            throw new ToolFailure(ToolFailure.BAD_FEATURE, "unsupported output format");
        }
        return format.equals("json");
    }

    private void noteKeyspaces(BackupSource source) throws IOException {
        int count = source.archive().keyspaces().size();
        if (count > 0) {
            console.error(
                    "Note: this covers only the main store, and leaves out "
                            + count
                            + (count == 1 ? " keyspace. " : " keyspaces. ")
                            + FOR_ONE);
        }
    }

    void verify(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        List<Found> all = show(source, flags, true);
        List<String> faulty = List.of();
        if (flags.text("history").isEmpty()) {
            faulty = new KeyspaceVerifier(source, console).run();
        } else {
            noteKeyspaces(source);
        }
        if (all.stream().anyMatch(each -> !each.survey().problems().isEmpty())) {
            throw ToolFailure.error("the backup is damaged; the list shows what can be restored");
        }
        if (all.stream().anyMatch(each -> !each.check().locked().isEmpty())) {
            throw ToolFailure.error(
                    "all checksums are right, but some objects cannot be verified or restored without their key");
        }
        if (all.stream().allMatch(each -> each.survey().spans().isEmpty())) {
            throw ToolFailure.error("the backup has no complete copy yet");
        }
        if (!faulty.isEmpty()) {
            throw ToolFailure.error(
                    "the backup of these keyspaces is missing or damaged: "
                            + String.join(", ", faulty));
        }
    }

    /**
     * Prints the histories of the backup and their problems. With {@code reads}, it reads and
     * checks all their objects first.
     */
    private List<Found> show(BackupSource source, ParsedFlags flags, boolean reads)
            throws IOException, ToolFailure {
        boolean isJson = isJson(flags);
        List<Extent> extents = source.choice().named(flags.text("history"));
        List<Found> all = new ArrayList<>();
        for (Extent extent : extents) {
            ContentCheck check =
                    reads
                            ? ContentCheck.of(source.archive(), extent.history(), source)
                            : ContentCheck.NONE;
            all.add(
                    new Found(
                            extent,
                            check,
                            HistorySummary.of(source.archive(), extent.history(), check)));
        }
        source.endProgress();
        console.print(isJson ? json(all) : table(all));
        console.flush();
        for (Found each : all) {
            each.survey().problems().forEach(source::warn);
            each.check().locked().values().stream().limit(1).forEach(source::warn);
        }
        List<Extent> open = source.choice().open(extents);
        for (Extent extent : open) {
            if (extent.first() == null) {
                source.warn("the newest changes cannot be restored yet: " + extent);
            }
        }
        if (open.size() > 1) {
            source.warn(
                    "more than one cluster may have written to this URL, so a restore may need --history");
        }
        return all;
    }

    private static String table(List<Found> all) {
        List<List<String>> rows = new ArrayList<>();
        for (Found found : all) {
            String size = ByteSizes.text(found.survey().bytes());
            for (HistorySummary.Span span : found.survey().spans()) {
                rows.add(
                        List.of(
                                found.extent().name(),
                                Long.toString(span.first().revision()),
                                span.first().time(),
                                Long.toString(span.last().revision()),
                                span.last().time(),
                                Integer.toString(span.copies()),
                                size,
                                found.extent().cluster()));
                // The size is that of the whole history.
                size = "";
            }
        }
        return Table.draw(HEADERS, rows);
    }

    private static String json(List<Found> all) {
        JsonArray spans = new JsonArray();
        for (Found found : all) {
            for (HistorySummary.Span span : found.survey().spans()) {
                JsonObject one = new JsonObject();
                one.addProperty("history", found.extent().name());
                one.addProperty("firstRevision", span.first().revision());
                one.addProperty("firstTime", span.first().time());
                one.addProperty("lastRevision", span.last().revision());
                one.addProperty("lastTime", span.last().time());
                one.addProperty("copies", span.copies());
                one.addProperty("historyBytes", found.survey().bytes());
                one.addProperty("cluster", found.extent().cluster());
                spans.add(one);
            }
        }
        return spans + "\n";
    }
}
