package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.key.KeyBytes;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Caches responses to serializable reads. Such a response may be old, but never older than a put,
 * delete or transaction that went through this proxy. Each user has separate responses, because
 * permissions differ. Thread-safe.
 *
 * <p>A read's response may arrive after the response to a later write. It then has a lower revision
 * than that write, and is not cached. Invalidating one key costs one look-up, and a comparison with
 * each cached range.
 */
final class ResponseCache {
    /** The limit for the number of responses, as in etcd's proxy. */
    static final int RESPONSES_MAX = 2048;

    /**
     * The limit for the total size of the responses. Above either limit, the least recently used
     * ones are dropped.
     */
    private static final long BYTES_MAX = 64L << 20;

    /** A small heap limits the cache further. Decoded responses take more than their size. */
    private static final int HEAP_DIVISOR = 16;

    private static final Comparator<ByteString> ORDER =
            ByteString.unsignedLexicographicalComparator();

    /**
     * The key of the cache: a read by the user whom {@code token} identifies. The request is always
     * marked as serializable, so that the response to a linearizable read also serves later
     * serializable ones.
     */
    private record CacheKey(String token, RangeRequest request) {
        static CacheKey of(String token, RangeRequest request) {
            return new CacheKey(token, request.toBuilder().setSerializable(true).build());
        }

        long bytesWith(RangeResponse response) {
            return (long) token.length()
                    + request.getSerializedSize()
                    + response.getSerializedSize();
        }

        boolean readsOneKey() {
            return request.getRangeEnd().isEmpty();
        }

        boolean readsCurrentRevision() {
            return request.getRevision() == 0;
        }
    }

    private final ProxyMetrics metrics;
    private final long bytesMax;

    /** The cached responses, the least recently used first. */
    private final Map<CacheKey, RangeResponse> responses =
            new LinkedHashMap<>(64, 0.75f, /* accessOrder= */ true);

    /**
     * The cached reads of single keys that a write can make outdated. That excludes reads at a
     * given revision.
     */
    private final Map<ByteString, Set<CacheKey>> keyReadsByKey = new HashMap<>();

    /** The cached reads of ranges that a write can make outdated. */
    private final Set<CacheKey> rangeReads = new HashSet<>();

    private long bytes;

    /** The highest revision of a write through this proxy. */
    private long writtenRevision;

    /** The highest revision of a compaction through this proxy; -1 if there was none. */
    private long compactedRevision = -1;

    ResponseCache(ProxyMetrics metrics, long heapBytes) {
        this.bytesMax = Math.min(BYTES_MAX, heapBytes / HEAP_DIVISOR);
        this.metrics = metrics;
    }

    /**
     * Returns the cached response; null if there is none.
     *
     * @throws io.grpc.StatusRuntimeException if the revision is known to be compacted
     */
    synchronized @Nullable RangeResponse get(String token, RangeRequest request) {
        CacheKey cacheKey = CacheKey.of(token, request);
        if (request.getRevision() > 0 && request.getRevision() < compactedRevision) {
            remove(cacheKey);
            metrics.hits().add(1);
            throw EtcdError.COMPACTED.status().asRuntimeException();
        }
        RangeResponse response = responses.get(cacheKey);
        (response == null ? metrics.misses() : metrics.hits()).add(1);
        return response;
    }

    /**
     * Caches a response. As in etcd, once a client has compacted through this proxy, responses to
     * reads without a revision are no longer cached.
     */
    synchronized void add(String token, RangeRequest request, RangeResponse response) {
        CacheKey cacheKey = CacheKey.of(token, request);
        boolean isOld =
                request.getRevision() <= compactedRevision
                        || (cacheKey.readsCurrentRevision()
                                && response.getHeader().getRevision() < writtenRevision);
        if (isOld || cacheKey.bytesWith(response) > bytesMax) {
            return;
        }
        remove(cacheKey);
        responses.put(cacheKey, response);
        bytes += cacheKey.bytesWith(response);
        if (cacheKey.readsCurrentRevision()) {
            if (cacheKey.readsOneKey()) {
                keyReadsByKey.computeIfAbsent(request.getKey(), _ -> new HashSet<>()).add(cacheKey);
            } else {
                rangeReads.add(cacheKey);
            }
        }
        metrics.cachedResponses().set(responses.size());
        while (responses.size() > RESPONSES_MAX || bytes > bytesMax) {
            remove(responses.keySet().iterator().next());
        }
    }

    private void remove(CacheKey cacheKey) {
        RangeResponse response = responses.remove(cacheKey);
        if (response == null) {
            return;
        }
        bytes -= cacheKey.bytesWith(response);
        metrics.cachedResponses().set(responses.size());
        if (!rangeReads.remove(cacheKey)) {
            keyReadsByKey.computeIfPresent(
                    cacheKey.request().getKey(),
                    (_, reads) -> {
                        reads.remove(cacheKey);
                        return reads.isEmpty() ? null : reads;
                    });
        }
    }

    /**
     * Drops the responses that a write has made outdated.
     *
     * @param revision of the write; 0 if unknown
     */
    synchronized void invalidate(ByteString key, ByteString rangeEnd, long revision) {
        writtenRevision = Math.max(writtenRevision, revision);
        if (rangeEnd.isEmpty()) {
            List.copyOf(keyReadsByKey.getOrDefault(key, Set.of())).forEach(this::remove);
        } else {
            for (ByteString readKey : List.copyOf(keyReadsByKey.keySet())) {
                if (overlap(readKey, ByteString.EMPTY, key, rangeEnd)) {
                    List.copyOf(keyReadsByKey.getOrDefault(readKey, Set.of()))
                            .forEach(this::remove);
                }
            }
        }
        for (CacheKey cacheKey : List.copyOf(rangeReads)) {
            RangeRequest range = cacheKey.request();
            if (overlap(range.getKey(), range.getRangeEnd(), key, rangeEnd)) {
                remove(cacheKey);
            }
        }
    }

    private static boolean overlap(
            ByteString startA, ByteString endA, ByteString startB, ByteString endB) {
        return isIn(startA, startB, endB) || isIn(startB, startA, endA);
    }

    /** Whether a key is in a range. An empty end means that the range is a single key. */
    private static boolean isIn(ByteString key, ByteString from, ByteString to) {
        return to.isEmpty()
                ? key.equals(from)
                : ORDER.compare(key, from) >= 0
                        && (to.equals(KeyBytes.ZERO) || ORDER.compare(key, to) < 0);
    }

    synchronized void recordCompaction(long revision) {
        compactedRevision = Math.max(compactedRevision, revision);
    }

    /** Drops all responses, because users' permissions may have changed. */
    synchronized void clear() {
        responses.clear();
        keyReadsByKey.clear();
        rangeReads.clear();
        bytes = 0;
        metrics.cachedResponses().set(0);
    }
}
