package dev.plinth.steward;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.mvcc.usage.PrefixUsage;
import dev.plinth.server.observability.SafeText;
import dev.plinth.steward.survey.DatabaseSpace;
import java.util.Locale;
import java.util.stream.Collectors;

/** Names the key prefixes that take the most space, for one line of the log. */
final class LargestPrefixes {
    /**
     * How many levels of a key make up a prefix. In Kubernetes, three levels name one kind of
     * object in one namespace, such as {@code /registry/pods/default/}.
     */
    private static final int DEPTH = 3;

    private static final int COUNT = 5;
    private static final int SHOWN_PREFIX_BYTES_MAX = 200;

    private LargestPrefixes() {}

    /** Returns the largest prefixes and their sizes as text. This reads the whole database. */
    static String of(KeyValueStore store) {
        return store.usage(new PrefixLevels(new byte[0], DEPTH), COUNT).largest().stream()
                .map(LargestPrefixes::text)
                .collect(Collectors.joining("; "));
    }

    private static String text(PrefixUsage usage) {
        byte[] prefix = usage.prefix();
        return String.format(
                Locale.ROOT,
                "\"%s\": %s in %d %s, %s of history",
                SafeText.of(
                        SafeText.cutName(new String(prefix, ISO_8859_1), SHOWN_PREFIX_BYTES_MAX)
                                .getBytes(ISO_8859_1)),
                DatabaseSpace.mebibytes(usage.liveBytes()),
                usage.keys(),
                usage.keys() == 1 ? "key" : "keys",
                DatabaseSpace.mebibytes(usage.historyBytes()));
    }
}
