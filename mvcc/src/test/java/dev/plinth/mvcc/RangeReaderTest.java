package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.RangeQuery.KeysOnly;
import dev.plinth.mvcc.RangeQuery.RevisionFilter;
import dev.plinth.mvcc.RangeQuery.SortOrder;
import dev.plinth.mvcc.RangeQuery.SortTarget;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compares queries with sorting, filtering and cutting the whole range. */
final class RangeReaderTest {
    /** Enough for a query with a limit to drop its surplus. */
    private static final int KEYS = 2500;

    private static final byte[] ALL = {};

    private record Pair(String key, String value, long create, long mod, long version) {}

    @Test
    void limitedQueriesReturnTheBeginningOfTheWholeResult(@TempDir Path directory) {
        Random random = new Random(1);
        try (TestMember member = new TestMember(directory.resolve("db"))) {
            for (int i = 0; i < 2 * KEYS; i++) {
                byte[] value = new byte[random.nextInt(3)];
                random.nextBytes(value);
                int key = i < KEYS ? i * 7 % KEYS : random.nextInt(KEYS);
                member.put(("k" + key).getBytes(UTF_8), value, 0);
            }
            try (ReadView view = member.store().read()) {
                List<Pair> all = pairs(view.range(RangeQuery.of(ALL, ALL, 0, 0)));
                for (SortTarget target : SortTarget.values()) {
                    for (SortOrder order : SortOrder.values()) {
                        for (int limit : new int[] {0, 3, 1100}) {
                            check(view, all, query(limit, order, target, random));
                        }
                    }
                }
            }
        }
    }

    private static RangeQuery query(int limit, SortOrder order, SortTarget target, Random random) {
        RevisionFilter filter =
                random.nextBoolean() ? RevisionFilter.NONE : new RevisionFilter(200, 0, 0, 2400);
        KeysOnly keys = List.of(KeysOnly.values()).get(random.nextInt(KeysOnly.values().length));
        return new RangeQuery(ALL, ALL, limit, 0, order, target, keys, false, filter);
    }

    private static void check(ReadView view, List<Pair> all, RangeQuery query) {
        // Without an order or a filter, etcd applies the limit before it sorts.
        boolean cutsFirst =
                query.limit() > 0 && query.order() == SortOrder.NONE && query.filter().isNone();
        List<Pair> sorted =
                new ArrayList<>(all.subList(0, cutsFirst ? (int) query.limit() + 1 : KEYS));
        sorted.removeIf(pair -> !query.filter().accepts(pair.create, pair.mod));
        Comparator<Pair> ascending =
                switch (query.target()) {
                    case KEY -> Comparator.comparing(Pair::key);
                    case VALUE -> Comparator.comparing(Pair::value);
                    case CREATE -> Comparator.comparingLong(Pair::create);
                    case MOD -> Comparator.comparingLong(Pair::mod);
                    case VERSION -> Comparator.comparingLong(Pair::version);
                };
        sorted.sort(query.order() == SortOrder.DESCEND ? ascending.reversed() : ascending);
        List<Pair> expected =
                sorted.stream()
                        .limit(query.limit() > 0 ? query.limit() : KEYS)
                        .map(pair -> query.keys() == KeysOnly.NO ? pair : withoutValue(pair))
                        .toList();

        RangeResult result = view.range(query);
        assertThat(pairs(result)).as("%s", query).isEqualTo(expected);
        assertThat(result.more()).as("%s", query).isEqualTo(sorted.size() > expected.size());
        assertThat(result.count()).as("%s", query).isEqualTo(KEYS);
    }

    private static Pair withoutValue(Pair pair) {
        return new Pair(pair.key, "", pair.create, pair.mod, pair.version);
    }

    private static List<Pair> pairs(RangeResult result) {
        return IntStream.range(0, result.size())
                .mapToObj(i ->
                        new Pair(
                                new String(result.key(i), UTF_8),
                                HexFormat.of().formatHex(result.value(i)),
                                result.createRevision(i),
                                result.modRevision(i),
                                result.version(i)))
                .toList();
    }
}
