package dev.plinth.server.http2;

import static java.util.Objects.requireNonNull;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * A hash table of the open streams of a connection, by their IDs. Each bucket is chained through a
 * field of the streams, so adding a stream allocates no entry. Only the connection's event loop
 * uses this class.
 */
final class StreamTable {
    /**
     * The random multiplier of the hash function. Clients choose the stream IDs, so they must not
     * know which IDs share a bucket.
     */
    private final int hashMultiplier = ThreadLocalRandom.current().nextInt() | 1;

    private @Nullable ServerStream[] buckets = new ServerStream[8];
    private int size;

    int size() {
        return size;
    }

    boolean isEmpty() {
        return size == 0;
    }

    private int bucketOf(int id) {
        // The number of buckets is a power of two. The shift keeps as many top bits as an index
        // needs.
        return (id * hashMultiplier) >>> Integer.numberOfLeadingZeros(buckets.length - 1);
    }

    @Nullable ServerStream get(int id) {
        ServerStream stream = buckets[bucketOf(id)];
        while (stream != null && stream.id != id) {
            stream = stream.nextInBucket;
        }
        return stream;
    }

    void add(ServerStream stream) {
        if (size == buckets.length) {
            List<ServerStream> all = all();
            buckets = new ServerStream[2 * size];
            all.forEach(this::link);
        }
        link(stream);
        size++;
    }

    private void link(ServerStream stream) {
        int bucket = bucketOf(stream.id);
        stream.nextInBucket = buckets[bucket];
        buckets[bucket] = stream;
    }

    /** Removes a stream, which must be in the table. */
    void remove(ServerStream stream) {
        int bucket = bucketOf(stream.id);
        ServerStream before = null;
        for (ServerStream at = buckets[bucket];
                requireNonNull(at).id != stream.id;
                at = at.nextInBucket) {
            before = at;
        }
        if (before == null) {
            buckets[bucket] = stream.nextInBucket;
        } else {
            before.nextInBucket = stream.nextInBucket;
        }
        stream.nextInBucket = null;
        size--;
    }

    /** Returns a new list of all streams, the oldest first. */
    List<ServerStream> all() {
        List<ServerStream> all = new ArrayList<>(size);
        for (ServerStream first : buckets) {
            for (ServerStream stream = first; stream != null; stream = stream.nextInBucket) {
                all.add(stream);
            }
        }
        all.sort(Comparator.comparingInt(ServerStream::id));
        return all;
    }
}
