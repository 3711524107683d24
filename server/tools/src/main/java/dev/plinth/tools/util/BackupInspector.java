package dev.plinth.tools.util;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.restore.ContentCheck;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.backup.restore.HistorySummary;
import dev.plinth.server.backup.restore.RestoreGoal;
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
record BackupInspector(Console console) {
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
                    "cluster",
                    "cluster began",
                    "state");

    /**
     * One history, with the result of checking its objects and the periods that it can restore.
     *
     * @param state see {@link #state}
     * @param beginning how its cluster began
     */
    private record CheckedHistory(
            Candidate candidate,
            ContentCheck check,
            HistorySummary summary,
            String state,
            String beginning) {}

    private record StoreSize(String store, long bytes) {}

    void list(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        if (flags.isOn("sizes")) {
            showSizes(source.archive(), flags);
            return;
        }
        var _ = printHistories(source, flags, /* checksContent= */ false);
        printKeyspacesNote(source);
    }

    private void showSizes(Archive main, ParsedFlags flags) throws IOException, ToolFailure {
        boolean isJson = isJson(flags);
        if (flags.isGiven("history")) {
            throw ToolFailure.badArguments("--sizes covers all histories, so leave out --history");
        }
        List<StoreSize> sizes =
                new ArrayList<>(List.of(new StoreSize(Catalog.MAIN, main.storedBytes())));
        for (String name : main.keyspaces()) {
            sizes.add(new StoreSize(SafeText.of(name), main.ofKeyspace(name).storedBytes()));
        }
        if (sizes.stream().allMatch(each -> each.bytes() == 0)) {
            throw ToolFailure.error("there is no backup at this URL");
        }
        sizes.sort(Comparator.comparingLong(StoreSize::bytes).reversed());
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

    private void printKeyspacesNote(BackupSource source) throws IOException {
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
        List<CheckedHistory> histories = printHistories(source, flags, /* checksContent= */ true);
        List<String> faultyKeyspaces = List.of();
        if (flags.text("history").isEmpty()) {
            faultyKeyspaces = new KeyspaceVerifier(source, console).run();
        } else {
            printKeyspacesNote(source);
        }
        if (histories.stream().anyMatch(each -> !each.summary().problems().isEmpty())) {
            throw ToolFailure.error("the backup is damaged; the list shows what can be restored");
        }
        if (histories.stream().anyMatch(each -> !each.check().undecryptable().isEmpty())) {
            throw ToolFailure.error(
                    "all checksums are right, but some objects cannot be verified or restored without their key");
        }
        if (histories.stream().allMatch(each -> each.summary().spans().isEmpty())) {
            throw ToolFailure.error("the backup has no complete copy yet");
        }
        requireRestorable(source, flags, histories);
        if (!faultyKeyspaces.isEmpty()) {
            throw ToolFailure.error(
                    "the backup of these keyspaces is missing or damaged: "
                            + String.join(", ", faultyKeyspaces));
        }
    }

    /** Fails if a restore of the newest state would, although no object is damaged. */
    private static void requireRestorable(
            BackupSource source, ParsedFlags flags, List<CheckedHistory> histories)
            throws ToolFailure {
        Candidate newest;
        try {
            newest =
                    source.histories()
                            .choose(flags.text("history"), RestoreGoal.NEWEST, source::warn);
        } catch (IOException e) {
            throw ToolFailure.error("a restore would fail: " + Failures.text(e));
        }
        for (CheckedHistory each : histories) {
            List<HistorySummary.Span> spans = each.summary().spans();
            if (each.candidate().equals(newest)
                    && (spans.isEmpty()
                            || spans.getLast().last().index() < newest.last().index())) {
                throw ToolFailure.error(
                        "a restore would fail, because no copy leads to the end of "
                                + newest.name());
            }
        }
    }

    /** Says whether a restore takes a history, passes over it, or must be told. */
    private static String state(Candidate history, List<Candidate> current) {
        if (!current.contains(history)) {
            return "earlier";
        }
        return current.size() == 1 ? "newest" : "competing";
    }

    /**
     * Prints the histories of the backup and their problems. With {@code checksContent}, it reads
     * and checks all their objects first.
     */
    private List<CheckedHistory> printHistories(
            BackupSource source, ParsedFlags flags, boolean checksContent)
            throws IOException, ToolFailure {
        boolean isJson = isJson(flags);
        List<Candidate> candidates = source.histories().named(flags.text("history"));
        HistoryChoice choice = source.histories();
        List<Candidate> current = choice.currentHistories(choice.named(/* name= */ ""));
        List<CheckedHistory> histories = new ArrayList<>();
        for (Candidate candidate : candidates) {
            ContentCheck check =
                    checksContent
                            ? ContentCheck.of(source.archive(), candidate.history(), source)
                            : ContentCheck.NONE;
            histories.add(
                    new CheckedHistory(
                            candidate,
                            check,
                            HistorySummary.of(source.archive(), candidate.history(), check),
                            state(candidate, current),
                            candidate.beginning()));
        }
        source.endProgress();
        console.print(isJson ? json(histories) : table(histories));
        console.flush();
        for (CheckedHistory each : histories) {
            each.summary().problems().forEach(source::warn);
            each.check().undecryptable().values().stream().limit(1).forEach(source::warn);
        }
        // A history is current if no later one has followed it. Its first() is null until it has a
        // complete copy.
        List<Candidate> currentHistories = source.histories().currentHistories(candidates);
        for (Candidate candidate : currentHistories) {
            if (candidate.first() == null) {
                source.warn("the newest changes cannot be restored yet: " + candidate);
            }
        }
        if (currentHistories.size() > 1) {
            source.warn(
                    "more than one cluster may have written to this URL, so a restore needs --history. backup remove deletes a history that you do not need");
        }
        return histories;
    }

    private static String table(List<CheckedHistory> histories) {
        List<List<String>> rows = new ArrayList<>();
        for (CheckedHistory history : histories) {
            String size = ByteSizes.text(history.summary().bytes());
            for (HistorySummary.Span span : history.summary().spans()) {
                rows.add(
                        List.of(
                                history.candidate().name(),
                                Long.toString(span.first().revision()),
                                span.first().time(),
                                Long.toString(span.last().revision()),
                                span.last().time(),
                                Integer.toString(span.copies()),
                                size,
                                history.candidate().cluster(),
                                history.beginning(),
                                history.state()));
                // The size is that of the whole history, so only its first row shows it.
                size = "";
            }
        }
        return Table.draw(HEADERS, rows);
    }

    private static String json(List<CheckedHistory> histories) {
        JsonArray spans = new JsonArray();
        for (CheckedHistory history : histories) {
            for (HistorySummary.Span span : history.summary().spans()) {
                JsonObject one = new JsonObject();
                one.addProperty("history", history.candidate().name());
                one.addProperty("firstRevision", span.first().revision());
                one.addProperty("firstTime", span.first().time());
                one.addProperty("lastRevision", span.last().revision());
                one.addProperty("lastTime", span.last().time());
                one.addProperty("copies", span.copies());
                one.addProperty("historyBytes", history.summary().bytes());
                one.addProperty("cluster", history.candidate().cluster());
                one.addProperty("clusterBegan", history.beginning());
                one.addProperty("state", history.state());
                spans.add(one);
            }
        }
        return spans + "\n";
    }
}
