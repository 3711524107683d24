package dev.plinth.client;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.client.engine.RawKv;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * Reads and writes keys. Methods block until the response arrives, which suits virtual threads.
 * {@link #async} offers the same methods without blocking.
 *
 * <p>If a call fails, the method throws an {@link EtcdException}: {@link
 * EtcdException.OutcomeUnknown} if a write was sent but not answered, {@link
 * EtcdException.Cancelled} if the thread is interrupted while it waits, and otherwise a subclass
 * that depends on the server's response.
 */
public final class Kv extends RawKv {
    private final AsyncKv async;

    Kv(AsyncKv async) {
        this.async = async;
    }

    /** Returns the same operations without blocking. */
    public AsyncKv async() {
        return async;
    }

    /** Returns a key with its current value and revisions, if the key exists. */
    public Optional<KeyValue> get(Bytes key) {
        return Await.result(async.get(key));
    }

    /**
     * Reads the items of a range.
     *
     * @throws EtcdException.Compacted if the requested revision has been compacted
     */
    public RangeResult range(Range range) {
        return Await.result(async.range(range));
    }

    /**
     * Reads a large range page by page, all at one revision: the requested one, or the newest at
     * the time of the first page. Memory use does not depend on the number of items. Reading may
     * fail half-way, for example if the revision is compacted.
     *
     * <p>Servers from 3.7 on send everything after the first page in one streamed response, no
     * faster than you read it. Close the stream if you do not read it to the end.
     *
     * @param range sorted by key in ascending order, or unsorted
     */
    public Stream<KeyValue> stream(Range range) {
        PagingIterator pages = new PagingIterator(async, range);
        return StreamSupport.stream(
                        Spliterators.spliteratorUnknownSize(
                                pages,
                                Spliterator.ORDERED
                                        | Spliterator.DISTINCT
                                        | Spliterator.NONNULL
                                        | Spliterator.IMMUTABLE),
                        /* parallel= */ false)
                .onClose(pages::close);
    }

    /** Writes a value. */
    public PutResult put(Bytes key, Bytes value) {
        return Await.result(async.put(key, value));
    }

    /** Writes a key, with options. */
    public PutResult put(Put put) {
        return Await.result(async.put(put));
    }

    /** Deletes a key. */
    public DeleteResult delete(Bytes key) {
        return Await.result(async.delete(key));
    }

    /** Deletes a range of keys, with options. */
    public DeleteResult delete(Delete delete) {
        return Await.result(async.delete(delete));
    }

    /** Runs several operations as one transaction. */
    public TxnResult txn(Txn txn) {
        return Await.result(async.txn(txn));
    }

    /**
     * Discards the history before a revision.
     *
     * @param physical whether to wait until the history is also removed from the database
     */
    public Header compact(long revision, boolean physical) {
        return Await.result(async.compact(revision, physical));
    }

    @Override
    protected TxnResponse rawTxn(TxnRequest request) {
        return Await.result(async.rawTxn(request));
    }

    @Override
    protected ByteString rawNamespace() {
        return async.namespace().prefix().content();
    }
}
