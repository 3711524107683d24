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
 * Caches responses to serializable reads. Such a response may be old, but never older than a write
 * that went through this proxy. Each user has separate responses, because permissions differ.
 * Thread-safe.
 *
 * <p>A read's response may arrive after that of a later write. Its revision shows this, and it is
 * then not cached. A write costs one look-up, and a comparison with each cached range.
 */
final class ResponseCache {
    /** The same number as in etcd's proxy. */
    static final int RESPONSES_MAX = 2048;

    /**
     * If responses are large, those that were not used for the longest time are dropped earlier.
     */
    private static final long BYTES_MAX = 64L << 20;

    private static final Comparator<ByteString> ORDER =
            ByteString.unsignedLexicographicalComparator();

    /**
     * A read by one user. {@code token} identifies the user. The response to a linearizable read is
     * kept as well, for later serializable ones.
     */
    private record Question(String token, RangeRequest request) {
        static Question of(String token, RangeRequest request) {
            return new Question(token, request.toBuilder().setSerializable(true).build());
        }

        boolean isOfOneKey() {
            return request.getRangeEnd().isEmpty();
        }

        boolean isOfThePresent() {
            return request.getRevision() == 0;
        }
    }

    private final ProxyMetrics metrics;

    /** In the order of their last use. */
    private final Map<Question, RangeResponse> responses = new LinkedHashMap<>(64, 0.75f, true);

    /**
     * What a write may make outdated: reads of single keys, by key, and reads of ranges. Reads at a
     * given revision are in neither.
     */
    private final Map<ByteString, Set<Question>> ofKeys = new HashMap<>();

    private final Set<Question> ofRanges = new HashSet<>();
    private long bytes;
    private long writtenRevision;
    private long compactedRevision = -1;

    ResponseCache(ProxyMetrics metrics) {
        this.metrics = metrics;
    }

    /**
     * Returns the cached response; null if there is none.
     *
     * @throws io.grpc.StatusRuntimeException if the revision is known to be compacted
     */
    synchronized @Nullable RangeResponse get(String token, RangeRequest request) {
        Question question = Question.of(token, request);
        if (request.getRevision() > 0 && request.getRevision() < compactedRevision) {
            remove(question);
            metrics.hits().add(1);
            throw EtcdError.COMPACTED.status().asRuntimeException();
        }
        RangeResponse response = responses.get(question);
        (response == null ? metrics.misses() : metrics.hits()).add(1);
        return response;
    }

    /**
     * Caches a response. As in etcd, once a client has compacted through this proxy, responses to
     * reads without a revision are no longer cached.
     */
    synchronized void add(String token, RangeRequest request, RangeResponse response) {
        Question question = Question.of(token, request);
        boolean isOld =
                request.getRevision() <= compactedRevision
                        || (question.isOfThePresent()
                                && response.getHeader().getRevision() < writtenRevision);
        if (isOld || response.getSerializedSize() > BYTES_MAX) {
            return;
        }
        remove(question);
        responses.put(question, response);
        bytes += response.getSerializedSize();
        if (question.isOfThePresent()) {
            if (question.isOfOneKey()) {
                ofKeys.computeIfAbsent(request.getKey(), _ -> new HashSet<>()).add(question);
            } else {
                ofRanges.add(question);
            }
        }
        metrics.cached().set(responses.size());
        while (responses.size() > RESPONSES_MAX || bytes > BYTES_MAX) {
            remove(responses.keySet().iterator().next());
        }
    }

    private void remove(Question question) {
        RangeResponse response = responses.remove(question);
        if (response == null) {
            return;
        }
        bytes -= response.getSerializedSize();
        metrics.cached().set(responses.size());
        if (!ofRanges.remove(question)) {
            ofKeys.computeIfPresent(
                    question.request().getKey(),
                    (_, questions) -> {
                        questions.remove(question);
                        return questions.isEmpty() ? null : questions;
                    });
        }
    }

    /**
     * Drops the responses that a write has made outdated.
     *
     * @param revision of the write; 0 if unknown
     */
    synchronized void written(ByteString key, ByteString rangeEnd, long revision) {
        writtenRevision = Math.max(writtenRevision, revision);
        if (rangeEnd.isEmpty()) {
            List.copyOf(ofKeys.getOrDefault(key, Set.of())).forEach(this::remove);
        } else {
            for (ByteString held : List.copyOf(ofKeys.keySet())) {
                if (overlap(held, ByteString.EMPTY, key, rangeEnd)) {
                    List.copyOf(ofKeys.getOrDefault(held, Set.of())).forEach(this::remove);
                }
            }
        }
        for (Question question : List.copyOf(ofRanges)) {
            RangeRequest range = question.request();
            if (overlap(range.getKey(), range.getRangeEnd(), key, rangeEnd)) {
                remove(question);
            }
        }
    }

    private static boolean overlap(ByteString from, ByteString to, ByteString key, ByteString end) {
        return isIn(from, key, end) || isIn(key, from, to);
    }

    /** Whether a key is in a range. An empty end means that the range is a single key. */
    private static boolean isIn(ByteString key, ByteString from, ByteString to) {
        return to.isEmpty()
                ? key.equals(from)
                : ORDER.compare(key, from) >= 0
                        && (to.equals(KeyBytes.ZERO) || ORDER.compare(key, to) < 0);
    }

    synchronized void compacted(long revision) {
        compactedRevision = Math.max(compactedRevision, revision);
    }

    /** Drops all responses, because users' permissions may have changed. */
    synchronized void clear() {
        responses.clear();
        ofKeys.clear();
        ofRanges.clear();
        bytes = 0;
        metrics.cached().set(0);
    }
}
