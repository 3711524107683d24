package dev.plinth.lab.kubernetes;

import dev.plinth.client.Bytes;
import dev.plinth.client.CallOptions;
import dev.plinth.client.Cmp;
import dev.plinth.client.Delete;
import dev.plinth.client.KeyRange;
import dev.plinth.client.KeyValue;
import dev.plinth.client.Op;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.RangeResult;
import dev.plinth.client.Txn;
import dev.plinth.client.TxnResult;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSpec;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Stores objects with the requests that a Kubernetes API server sends to etcd. A write succeeds
 * only if the object is still at the revision that the caller has seen; otherwise the response
 * contains the current object.
 *
 * <p>All methods block and are thread-safe. They throw {@link dev.plinth.client.EtcdException}.
 */
public final class ObjectStorage {
    private final PlinthClient client;
    private final PlinthClient watchClient;

    /** The caller closes the client. */
    public ObjectStorage(PlinthClient client) {
        this.client = client;
        // Watches require a leader. Otherwise a member without one would keep its watchers waiting.
        this.watchClient = client.with(CallOptions.DEFAULT.withRequiredLeader());
    }

    /**
     * The result of a write.
     *
     * @param revision the store's revision after the request
     * @param current the current object if the write failed and there is one
     */
    public record Outcome(boolean succeeded, long revision, Optional<KeyValue> current) {}

    /**
     * A page of a list.
     *
     * @param revision the revision at which all pages of this list are read
     * @param next first key of the next page; empty on the last one
     */
    public record Page(List<KeyValue> items, long revision, Optional<Bytes> next) {}

    /** Creates an object; fails if it exists. */
    public Outcome create(Bytes key, Bytes value, long lease) {
        return write(key, /* modRevision= */ 0, Put.of(key, value).lease(lease));
    }

    /** Updates an object that was last changed at {@code modRevision}. */
    public Outcome update(Bytes key, long modRevision, Bytes value) {
        return write(key, modRevision, Put.of(key, value));
    }

    /** Deletes an object that was last changed at {@code modRevision}. */
    public Outcome delete(Bytes key, long modRevision) {
        return write(key, modRevision, Delete.key(key));
    }

    private Outcome write(Bytes key, long modRevision, Op write) {
        TxnResult result =
                client.kv()
                        .txn(
                                Txn.when(Cmp.modRevision(key).is(modRevision))
                                        .then(write)
                                        .orElse(Range.key(key)));
        return new Outcome(
                result.succeeded(),
                result.header().revision(),
                result.succeeded() ? Optional.empty() : result.range(0).first());
    }

    public Optional<KeyValue> get(Bytes key) {
        return client.kv().range(Range.key(key).limit(1)).first();
    }

    /** Reads the first page of the current list. */
    public Page list(Bytes prefix, int limit) {
        return list(prefix, /* from= */ prefix, /* revision= */ 0, limit);
    }

    /**
     * Reads a page of a list.
     *
     * @param from the first key of the page
     * @param revision the revision of the list; 0 for the current one
     */
    public Page list(Bytes prefix, Bytes from, long revision, int limit) {
        Bytes end = Objects.requireNonNull(prefix.prefixEnd(), "a prefix of text");
        RangeResult result =
                client.kv().range(Range.of(KeyRange.between(from, end)).at(revision).limit(limit));
        return new Page(
                result.items(),
                revision == 0 ? result.header().revision() : revision,
                result.more()
                        ? Optional.of(result.items().getLast().key().concat("\0"))
                        : Optional.empty());
    }

    /** Reads all objects at one revision: as a stream if the server can, and else in pages. */
    public Stream<KeyValue> streamAll(Bytes prefix) {
        return client.kv().stream(Range.prefix(prefix));
    }

    /** Reads all keys in one response, without their objects. */
    public List<KeyValue> keys(Bytes prefix) {
        return client.kv().range(Range.prefix(prefix).keysOnly()).items();
    }

    /**
     * Watches all changes after a revision, with the previous objects and progress notifications.
     */
    public WatchCursor watch(Bytes prefix, long afterRevision) {
        return watchClient
                .watches()
                .open(
                        WatchSpec.prefix(prefix)
                                .from(afterRevision + 1)
                                .withPrevious()
                                .withProgress());
    }

    public void requestProgress() {
        watchClient.watches().requestProgress();
    }
}
