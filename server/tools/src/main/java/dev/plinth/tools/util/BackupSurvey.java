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
 * restore, and {@code backup verify}, which also reads and checks every object. A backup consists
 * of histories, each of which is a series of full copies and changes without a gap.
 */
record BackupSurvey(Console console) {
    static final String ONE_KEYSPACE_ADVICE =
            "For one of them, add /keyspaces/NAME to the path of --from.";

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

    /** One history, with the result of checking its objects and the periods that it can restore. */
    private record Found(Extent extent, ContentCheck check, HistorySummary summary) {}

    private record Size(String store, long bytes) {}

    void list(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        if (flags.isOn("sizes")) {
            showSizes(source.archive(), flags);
            return;
        }
        var _ = show(source, flags, /* checksContent= */ false);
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
                            + ONE_KEYSPACE_ADVICE);
        }
    }

    void verify(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        List<Found> all = show(source, flags, /* checksContent= */ true);
        List<String> faulty = List.of();
        if (flags.text("history").isEmpty()) {
            faulty = new KeyspaceVerifier(source, console).run();
        } else {
            noteKeyspaces(source);
        }
        if (all.stream().anyMatch(each -> !each.summary().problems().isEmpty())) {
            throw ToolFailure.error("the backup is damaged; the list shows what can be restored");
        }
        // An object is locked if it is intact, but needs another key.
        if (all.stream().anyMatch(each -> !each.check().locked().isEmpty())) {
            throw ToolFailure.error(
                    "all checksums are right, but some objects cannot be verified or restored without their key");
        }
        if (all.stream().allMatch(each -> each.summary().spans().isEmpty())) {
            throw ToolFailure.error("the backup has no complete copy yet");
        }
        if (!faulty.isEmpty()) {
            throw ToolFailure.error(
                    "the backup of these keyspaces is missing or damaged: "
                            + String.join(", ", faulty));
        }
    }

    /**
     * Prints the histories of the backup and their problems. With {@code checksContent}, it reads
     * and checks all their objects first.
     */
    private List<Found> show(BackupSource source, ParsedFlags flags, boolean checksContent)
            throws IOException, ToolFailure {
        boolean isJson = isJson(flags);
        List<Extent> extents = source.choice().named(flags.text("history"));
        List<Found> all = new ArrayList<>();
        for (Extent extent : extents) {
            ContentCheck check =
                    checksContent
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
            each.summary().problems().forEach(source::warn);
            each.check().locked().values().stream().limit(1).forEach(source::warn);
        }
        // A history is open if no later one has followed it. Its first() is null until it has a
        // complete copy.
        List<Extent> latest = source.choice().open(extents);
        for (Extent extent : latest) {
            if (extent.first() == null) {
                source.warn("the newest changes cannot be restored yet: " + extent);
            }
        }
        if (latest.size() > 1) {
            source.warn(
                    "more than one cluster may have written to this URL, so a restore may need --history");
        }
        return all;
    }

    private static String table(List<Found> all) {
        List<List<String>> rows = new ArrayList<>();
        for (Found found : all) {
            String size = ByteSizes.text(found.summary().bytes());
            for (HistorySummary.Span span : found.summary().spans()) {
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
                // The size is that of the whole history, so only its first row shows it.
                size = "";
            }
        }
        return Table.draw(HEADERS, rows);
    }

    private static String json(List<Found> all) {
        JsonArray spans = new JsonArray();
        for (Found found : all) {
            for (HistorySummary.Span span : found.summary().spans()) {
                JsonObject one = new JsonObject();
                one.addProperty("history", found.extent().name());
                one.addProperty("firstRevision", span.first().revision());
                one.addProperty("firstTime", span.first().time());
                one.addProperty("lastRevision", span.last().revision());
                one.addProperty("lastTime", span.last().time());
                one.addProperty("copies", span.copies());
                one.addProperty("historyBytes", found.summary().bytes());
                one.addProperty("cluster", found.extent().cluster());
                spans.add(one);
            }
        }
        return spans + "\n";
    }
}
