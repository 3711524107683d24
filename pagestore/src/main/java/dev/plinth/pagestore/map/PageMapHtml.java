package dev.plinth.pagestore.map;

import dev.plinth.pagestore.format.KeyText;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Draws the map of a database file's pages as a single HTML page that includes its styles, script
 * and data.
 */
public final class PageMapHtml {
    private static final String TEMPLATE = "page-map.html";

    // Placeholders in the template.
    private static final String FACTS = "/*facts*/null";
    private static final String CELLS = "/*cells*/";

    /** How many buckets to list; a file may have millions. */
    private static final int BUCKETS_MAX = 200;

    private final PageMap map;
    private final MapCells cells;

    private PageMapHtml(PageMap map) {
        this.map = map;
        this.cells = new MapCells(map);
    }

    /** The HTML page as text. */
    public static String of(PageMap map) {
        PageMapHtml html = new PageMapHtml(map);
        return template().replace(FACTS, html.facts()).replace(CELLS, html.cells.encoded());
    }

    private static String template() {
        try (InputStream in = PageMapHtml.class.getResourceAsStream(TEMPLATE)) {
            if (in == null) {
                throw new IllegalStateException(TEMPLATE + " is missing");
            }
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The figures as JSON for the page's script. */
    private String facts() {
        long[] pagesByKind = new long[PageKind.COUNT];
        for (int page = 0; page < map.pageCount(); page++) {
            pagesByKind[map.kind(page).code()]++;
        }
        return object(
                field("file", quoted(map.fileName())),
                field("fileBytes", map.fileBytes()),
                field("pageSize", map.pageSize()),
                field("pages", map.pageCount()),
                field("highWaterMark", quoted(Long.toUnsignedString(map.meta().highWaterMark()))),
                field("txid", quoted(Long.toUnsignedString(map.meta().txid()))),
                field("freelistPersisted", map.meta().isFreelistPersisted()),
                field("usedBytes", map.usedBytes()),
                field("tailPages", map.trailingFreePages()),
                field("pagesPerCell", cells.pagesPerCell()),
                field("cells", cells.count()),
                field("kinds", numberArray(pagesByKind)),
                field("findingCount", map.findingCount()),
                field("findings", array(map.findings().stream().map(PageMapHtml::quoted))),
                field("free", freeRunsJson()),
                field("bucketCount", map.bucketShapes().size()),
                field("buckets", buckets()));
    }

    /** Describes the runs of adjacent free pages as JSON. */
    private String freeRunsJson() {
        FreeRuns runs = map.freeRuns();
        Stream<String> byLength =
                IntStream.range(0, runs.sizeClassCount())
                        .mapToObj(i -> numberArray(runs.runs(i), runs.pages(i)));
        return object(
                field("runs", runs.runCount()),
                field("pages", runs.pageCount()),
                field("longest", runs.longest()),
                field("classes", array(byLength)));
    }

    /**
     * Lists the root bucket and the largest buckets as JSON. Each has its index, by which the cells
     * of the drawn map refer to it.
     */
    private String buckets() {
        Stream<String> largest =
                IntStream.range(0, map.bucketShapes().size())
                        .boxed()
                        .sorted(
                                Comparator.comparingLong(
                                                (Integer i) -> map.bucketShapes().get(i).pages())
                                        .reversed())
                        .limit(BUCKETS_MAX)
                        .map(index -> bucket(index, map.bucketShapes().get(index)));
        return array(Stream.concat(Stream.of(bucket(/* index= */ -1, map.root())), largest));
    }

    private static String bucket(int index, BucketShape shape) {
        Stream<String> levels =
                shape.levels().stream()
                        .map(level ->
                                numberArray(
                                        level.branches,
                                        level.leaves,
                                        level.usedBytes,
                                        level.allocatedBytes));
        String sequential = String.format(Locale.ROOT, "%.4f", shape.sequentialShare());
        return object(
                field("index", index),
                field("name", quoted(KeyText.printableOrHex(shape.name()))),
                field("keys", shape.keys()),
                field("pages", shape.pages()),
                field("nested", shape.nestedBuckets()),
                field("sequential", quoted(sequential)),
                field("levels", array(levels)));
    }

    private static String object(String... fields) {
        return "{" + String.join(",", fields) + "}";
    }

    private static String field(String name, Object json) {
        return quoted(name) + ":" + json;
    }

    private static String array(Stream<String> elements) {
        return elements.collect(Collectors.joining(",", "[", "]"));
    }

    private static String numberArray(long... numbers) {
        return array(LongStream.of(numbers).mapToObj(Long::toString));
    }

    /**
     * Returns a JSON string. Escapes everything that could end the string or the script, or be
     * mistaken for a placeholder.
     */
    private static String quoted(String text) {
        StringBuilder json = new StringBuilder("\"");
        for (int i = 0; i < text.length(); i++) {
            char each = text.charAt(i);
            boolean isSafe = each >= ' ' && each <= '~' && "\"\\<>&*".indexOf(each) < 0;
            json.append(isSafe ? String.valueOf(each) : "\\u" + HexFormat.of().toHexDigits(each));
        }
        return json.append('"').toString();
    }
}
