package dev.plinth.server.diagnostics;

import dev.plinth.mvcc.usage.PrefixUsage;
import dev.plinth.mvcc.usage.Usage;
import dev.plinth.server.observability.SafeText;
import java.util.List;

/**
 * The result of {@code plinth ctl du}: how much space the keys take, by prefix.
 *
 * @param history whether the history was measured; false for etcd, whose API does not report its
 *     size
 * @param prefixes the prefixes that take the most space, largest first
 * @param rest the sum of all other prefixes
 */
public record SpaceReport(
        long revision, boolean history, List<Share> prefixes, Share rest, Share total) {
    /**
     * The space that one prefix takes: a {@link PrefixUsage} whose prefix is escaped with {@link
     * SafeText}.
     */
    public record Share(
            String prefix, long keys, long liveBytes, long oldRevisions, long historyBytes) {
        static Share of(PrefixUsage usage) {
            return new Share(
                    SafeText.of(usage.prefix()),
                    usage.keys(),
                    usage.liveBytes(),
                    usage.oldRevisions(),
                    usage.historyBytes());
        }

        /** Live bytes and history together. */
        public long bytes() {
            return liveBytes + historyBytes;
        }
    }

    public static SpaceReport of(Usage usage, boolean hasHistory) {
        return new SpaceReport(
                usage.revision(),
                hasHistory,
                usage.largest().stream().map(Share::of).toList(),
                Share.of(usage.rest()),
                Share.of(usage.total()));
    }
}
