package dev.plinth.mvcc.usage;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.TestMember;
import dev.plinth.pagestore.ReadTransaction;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UsageTest {
    @TempDir private Path dir = Path.of("");

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(PrefixUsage row) {
        return "%s %s %s %s %s"
                .formatted(
                        new String(row.prefix(), UTF_8),
                        row.keys(),
                        row.liveBytes(),
                        row.oldRevisions(),
                        row.historyBytes());
    }

    private static List<String> rows(Usage usage) {
        return Stream.concat(usage.largest().stream(), Stream.of(usage.rest(), usage.total()))
                .map(UsageTest::text)
                .toList();
    }

    /** Measures the running store and its file, which must agree. */
    private static List<String> measure(TestMember member, String prefix, int depth, int limit) {
        PrefixLevels levels = new PrefixLevels(bytes(prefix), depth);
        Usage running = member.store().usage(levels, limit);
        assertThat(running.revision()).isEqualTo(member.store().currentRevision());
        try (ReadTransaction read = member.backend().flushedRead()) {
            assertThat(rows(FileUsage.of(read, levels, limit, _ -> {}))).isEqualTo(rows(running));
        }
        return rows(running);
    }

    private static void delete(TestMember member, String key) {
        var _ =
                member.apply(store -> {
                    store.deleteAll(List.of(bytes(key)));
                    return key;
                });
    }

    @ParameterizedTest
    @CsvSource({
        "'', 1, /a/b/c, /a/",
        "'', 2, /a/b/c/d, /a/b/",
        "'', 3, /a/b/c, /a/b/",
        "'', 2, /g, /g",
        "'', 2, flat, flat",
        "'', 1, a/b/c, a/",
        "/a, 1, /a/b/c, /a/b/",
        "/a/, 1, /a/b/c, /a/b/",
        "/a/, 2, /a/b, /a/b",
        "/a/, 2, /a/, /a/",
    })
    void keysAreGroupedLikeFiles(String prefix, int depth, String key, String group) {
        assertThat(new PrefixLevels(bytes(prefix), depth).groupOf(bytes(key)))
                .isEqualTo(bytes(group));
    }

    @Test
    void longNamesAreCut() {
        assertThat(new PrefixLevels(bytes("ab"), 1).groupOf(bytes("ab" + "c".repeat(1000))))
                .hasSize(2 + PrefixLevels.NAME_BYTES_MAX);
    }

    @Test
    void replacedAndDeletedValuesAreHistoryUntilACompaction() {
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            assertThat(measure(member, "", 1, 10)).containsExactly(" 0 0 0 0", " 0 0 0 0");
            member.put(bytes("/a/1"), new byte[10], 0);
            member.put(bytes("/a/1"), new byte[20], 0);
            member.put(bytes("/a/2"), new byte[30], 0);
            member.put(bytes("/b/1"), new byte[100], 0);
            delete(member, "/b/1");
            long last = member.put(bytes("/c/1"), new byte[1], 0);

            assertThat(measure(member, "", 1, 2))
                    .containsExactly("/b/ 0 0 2 108", "/a/ 2 58 1 14", " 1 5 0 0", " 3 63 3 122");
            assertThat(measure(member, "/a/", 1, 10))
                    .containsExactly("/a/1 1 24 1 14", "/a/2 1 34 0 0", " 0 0 0 0", " 2 58 1 14");

            member.compact(last);
            assertThat(measure(member, "", 1, 10))
                    .containsExactly("/a/ 2 58 0 0", "/c/ 1 5 0 0", " 0 0 0 0", " 3 63 0 0");
        }
    }

    @Test
    void manyKeysWithHistoryAreCountedOnce() {
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            for (int i = 0; i < 3000; i++) {
                member.put(bytes("/k/" + (1000 + i % 1500)), new byte[3], 0);
            }
            assertThat(measure(member, "", 1, 1)).startsWith("/k/ 1500 15000 1500 15000");
        }
    }

    /** Each of the hog's entries is smaller than all others, and it comes up only now and then. */
    @Test
    void aHogIsFoundAmongMoreGroupsThanFitInMemory() {
        int groups = 3 * UsageTally.GROUPS_MAX;
        Usage usage =
                UsageTally.of(
                        new PrefixLevels(new byte[0], 1),
                        1,
                        7,
                        tally -> {
                            for (int i = 0; i < groups; i++) {
                                tally.add(bytes((100_000 + i) + "/"), 93, true);
                                if (i % 128 == 0) {
                                    tally.add(bytes("hog/"), 46, false);
                                }
                            }
                        });
        assertThat(rows(usage))
                .containsExactly(
                        "hog/ 0 0 384 19200", " 49152 4915200 0 0", " 49152 4915200 384 19200");
    }
}
