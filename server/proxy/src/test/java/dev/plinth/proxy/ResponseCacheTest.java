package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.server.observability.Metrics;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ResponseCacheTest {
    private final ResponseCache cache =
            new ResponseCache(new ProxyMetrics(new Metrics()), /* heapBytes= */ 16 << 20);

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static RangeRequest read(String key, String end) {
        return RangeRequest.newBuilder().setKey(bytes(key)).setRangeEnd(bytes(end)).build();
    }

    private static RangeResponse at(long revision) {
        return RangeResponse.newBuilder()
                .setHeader(ResponseHeader.newBuilder().setRevision(revision))
                .build();
    }

    private boolean holds(String key, String end) {
        return cache.get("", read(key, end)) != null;
    }

    @Test
    void writeOnlyDropsTheAnswersItChanged() {
        cache.add("", read("b", ""), at(5));
        cache.add("", read("a", "c"), at(5));
        cache.add("", read("b", "\0"), at(5));
        cache.add("", read("c", ""), at(5));
        cache.invalidate(bytes("b"), ByteString.EMPTY, 6);
        assertThat(holds("b", "")).isFalse();
        assertThat(holds("a", "c")).isFalse();
        assertThat(holds("b", "\0")).isFalse();
        assertThat(holds("c", "")).isTrue();
        cache.invalidate(bytes("a"), bytes("\0"), 7);
        assertThat(holds("c", "")).isFalse();
    }

    @Test
    void answerOlderThanTheLastWriteIsNotCached() {
        cache.invalidate(bytes("a"), ByteString.EMPTY, 6);
        cache.add("", read("a", ""), at(5));
        assertThat(holds("a", "")).isFalse();
        cache.add("", read("a", ""), at(6));
        assertThat(holds("a", "")).isTrue();
    }

    @Test
    void usersDoNotShareResponses() {
        cache.add("alice", read("a", ""), at(5));
        assertThat(cache.get("alice", read("a", ""))).isNotNull();
        assertThat(cache.get("bob", read("a", ""))).isNull();
        cache.clear();
        assertThat(cache.get("alice", read("a", ""))).isNull();
    }

    @Test
    void readsOfCompactedRevisionsFail() {
        RangeRequest old = read("a", "").toBuilder().setRevision(3).build();
        cache.add("", old, at(5));
        cache.invalidate(bytes("a"), ByteString.EMPTY, 6);
        assertThat(cache.get("", old)).isNotNull();
        cache.recordCompaction(4);
        assertThatThrownBy(() -> cache.get("", old))
                .hasMessageContaining("required revision has been compacted");
    }

    @Test
    void oldestResponsesAreDroppedFirst() {
        for (int i = 0; i <= ResponseCache.RESPONSES_MAX; i++) {
            cache.add("", read("k" + i, ""), at(7));
        }
        assertThat(holds("k0", "")).isFalse();
        assertThat(holds("k1", "")).isTrue();
    }

    @Test
    void longRequestsCountTowardsTheSize() {
        RangeRequest.Builder read = RangeRequest.newBuilder();
        List<RangeRequest> reads =
                Stream.of("a", "b")
                        .map(key ->
                                read.setKey(ByteString.copyFromUtf8(key.repeat(600_000))).build())
                        .toList();

        reads.forEach(request -> cache.add("", request, RangeResponse.getDefaultInstance()));

        assertThat(cache.get("", reads.getFirst())).isNull();
        assertThat(cache.get("", reads.getLast())).isNotNull();
    }
}
