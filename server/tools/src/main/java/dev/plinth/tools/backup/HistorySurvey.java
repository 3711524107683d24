package dev.plinth.tools.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Piece;
import dev.plinth.server.backup.archive.Records;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a history can restore.
 *
 * @param spans the periods in which every moment can be restored, oldest first
 * @param problems missing and damaged objects
 * @param bytes the stored size of the history
 */
public record HistorySurvey(String history, List<Span> spans, List<String> problems, long bytes) {
    /** Every moment from {@code first} to {@code last} can be restored. */
    public record Span(Moment first, Moment last, int copies) {}

    /** Judges a history by the names of its objects. */
    public static HistorySurvey ofNames(Archive archive, String history) throws IOException {
        return of(archive, history, null);
    }

    /** Reads and checks every object of a history. */
    public static HistorySurvey ofContent(Archive archive, String history, Replay.Observer observer)
            throws IOException {
        return of(archive, history, observer);
    }

    private static HistorySurvey of(
            Archive archive, String history, Replay.@Nullable Observer reader) throws IOException {
        // In this order, because a member may be writing: a copy's object comes after its content.
        List<Copy> copies = archive.copies(history);
        List<Archive.Part> parts = archive.parts(history);
        long from = copies.stream().mapToLong(copy -> copy.start().index() + 1).min().orElse(0);
        List<Piece> pieces = archive.pieces(history, from);
        long bytes =
                parts.stream().mapToLong(Archive.Part::bytes).sum()
                        + pieces.stream().mapToLong(Piece::bytes).sum();
        Map<String, String> bad = new LinkedHashMap<>();
        Set<String> stored = new HashSet<>(parts.stream().map(Archive.Part::name).toList());
        List<String> partNames =
                copies.stream().flatMap(copy -> copy.partNames().stream()).toList();
        for (String name : partNames) {
            if (!stored.contains(name)) {
                bad.put(name, name + " is missing");
            }
        }
        if (reader != null) {
            check(archive, partNames, pieces, bad, reader);
        }
        List<String> problems = new ArrayList<>(bad.values());
        List<Span> spans =
                spans(
                        copies.stream()
                                .filter(copy ->
                                        copy.partNames().stream().noneMatch(bad::containsKey))
                                .toList(),
                        pieces.stream().filter(piece -> !bad.containsKey(piece.name())).toList());
        if (!copies.isEmpty()) {
            findGaps(copies, pieces, problems);
        }
        return new HistorySurvey(history, spans, problems, bytes);
    }

    private static void check(
            Archive archive,
            List<String> parts,
            List<Piece> pieces,
            Map<String, String> bad,
            Replay.Observer observer)
            throws IOException {
        List<String> names = new ArrayList<>(parts);
        pieces.forEach(piece -> names.add(piece.name()));
        ReadAhead contents = new ReadAhead(archive, names);
        Records.Rows nowhere = (_, _, _) -> {};
        for (int i = 0; i < names.size(); i++) {
            String name = names.get(i);
            try {
                byte[] content = contents.next();
                if (i < parts.size()) {
                    Records.rows(name, ByteBuffer.wrap(content), nowhere);
                } else {
                    for (Records.Entry entry : Records.entries(name, content)) {
                        Records.rows(name, entry.rows(), nowhere);
                    }
                }
            } catch (BadObjectException e) {
                bad.put(name, String.valueOf(e.getMessage()));
            }
            observer.progress(i + 1, names.size());
        }
    }

    private static List<Span> spans(List<Copy> copies, List<Piece> pieces) {
        List<Span> spans = new ArrayList<>();
        for (Copy copy : copies) {
            if (!spans.isEmpty() && copy.ready().index() <= spans.getLast().last().index()) {
                Span span = spans.removeLast();
                spans.add(new Span(span.first(), span.last(), span.copies() + 1));
                continue;
            }
            Moment last = follow(copy.start(), pieces);
            if (last.index() >= copy.ready().index()) {
                spans.add(new Span(copy.ready(), last, 1));
            }
        }
        return spans;
    }

    /** The last moment that the pieces lead to without a gap. */
    private static Moment follow(Moment from, List<Piece> pieces) {
        Moment at = from;
        for (Piece piece : pieces) {
            boolean isLinked = piece.after().index() < at.index() || piece.after().isSameEntry(at);
            if (isLinked && piece.last().index() > at.index()) {
                at = piece.last();
            }
        }
        return at;
    }

    private static void findGaps(List<Copy> copies, List<Piece> pieces, List<String> problems) {
        Moment at = follow(copies.getFirst().start(), pieces);
        for (Piece piece : pieces) {
            if (piece.last().index() > at.index()) {
                problems.add(gap(piece.history(), at, piece.after()));
                at = follow(piece.last(), pieces);
            }
        }
        Copy newest = copies.getLast();
        if (at.index() < newest.ready().index()) {
            problems.add(gap(newest.history(), at, newest.ready()));
        }
    }

    private static String gap(String history, Moment from, Moment to) {
        return history + " lacks the changes from " + from + " to " + to;
    }
}
