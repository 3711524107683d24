package dev.plinth.bolt;

import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.WriteTransaction;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Makes the writes and reads that {@code plinth bolt bench} measures. Keys start with a sequential
 * or random number of four bytes, and values are zeros. Reads repeat for at least a second.
 */
final class BoltBenchmark {
    private static final byte[] BUCKET = "bench".getBytes(StandardCharsets.UTF_8);
    private static final long READ_NANOS_MIN = 1_000_000_000L;

    private final BoltContext context;
    private final Load load;
    private final LongAdder completedWrites = new LongAdder();
    private final LongAdder completedReads = new LongAdder();

    /** The written keys, if they are to be read in random order. */
    private final List<NestedKey> writtenKeys = new ArrayList<>();

    private int counter;

    /**
     * Describes the load.
     *
     * @param writeMode {@code seq} or {@code rnd} for sequential or random keys, with {@code -nest}
     *     to put each transaction's keys into a new nested bucket
     * @param readMode {@code seq} to read in the order of the keys, {@code rnd} in random order
     * @param operations total number of puts
     * @param batch number of puts per transaction
     * @param keySize bytes, at least four
     * @param fillPercent how full a page may be when it is split, from 0 to 1
     */
    record Load(
            String writeMode,
            String readMode,
            long operations,
            long batch,
            int keySize,
            int valueSize,
            double fillPercent) {
        boolean isNested() {
            return writeMode.endsWith("-nest");
        }

        boolean isRandom() {
            return writeMode.startsWith("rnd");
        }
    }

    /** A written key and the name of its nested bucket, which is null without {@code -nest}. */
    private record NestedKey(byte @Nullable [] bucket, byte[] key) {}

    BoltBenchmark(BoltContext context, Load load) {
        this.context = context;
        this.load = load;
    }

    LongAdder completedWrites() {
        return completedWrites;
    }

    LongAdder completedReads() {
        return completedReads;
    }

    private byte[] nextKey() {
        int number = load.isRandom() ? context.random().nextInt() : ++counter;
        byte[] key = new byte[load.keySize];
        ByteBuffer.wrap(key).putInt(number);
        return key;
    }

    // ---------------------------------------------------------------- writes

    void write(Database database) {
        byte[] value = new byte[load.valueSize];
        for (long i = 0; i < load.operations; i += load.batch) {
            try (WriteTransaction transaction = database.beginWrite()) {
                writeBatch(transaction, i, value);
                transaction.commit();
            }
        }
    }

    private void writeBatch(WriteTransaction transaction, long iteration, byte[] value) {
        Bucket bucket = transaction.root().createBucketIfMissing(BUCKET);
        bucket.setFillPercent(load.fillPercent);
        byte[] name = null;
        if (load.isNested()) {
            name = nextKey();
            bucket = bucket.createBucketIfMissing(name);
            bucket.setFillPercent(load.fillPercent);
        }
        context.err().println("Starting write iteration " + iteration);
        for (long j = 0; j < load.batch; j++) {
            byte[] key = nextKey();
            bucket.put(key, value);
            if (load.readMode.equals("rnd")) {
                writtenKeys.add(new NestedKey(name, key));
            }
            completedWrites.increment();
        }
        context.err().println("Finished write iteration " + iteration);
    }

    // ---------------------------------------------------------------- reads

    void read(Database database) throws CommandFailure {
        boolean isRandom =
                switch (load.readMode) {
                    case "seq" -> false;
                    case "rnd" -> true;
                    default ->
                            throw new CommandFailure(
                                    "bench: read: invalid read mode: " + load.readMode);
                };
        Collections.shuffle(writtenKeys, new Random(context.random().nextLong()));
        try (ReadTransaction transaction = database.beginRead()) {
            long start = context.clock().monotonicNanos();
            do {
                Bucket top = transaction.bucket(BUCKET);
                if (top == null) {
                    return;
                }
                long reads = isRandom ? readWrittenKeys(top) : readAll(top);
                completedReads.add(reads);
                // Random keys may repeat, so only sequential ones must give as many reads as puts.
                if (!load.isRandom() && reads != load.operations) {
                    throw new CommandFailure(
                            String.format(
                                    Locale.ROOT,
                                    "bench: read: read %s: iter mismatch: expected %d, got %d",
                                    load.writeMode,
                                    load.operations,
                                    reads));
                }
            } while (context.clock().monotonicNanos() - start < READ_NANOS_MIN);
        }
    }

    private long readAll(Bucket bucket) {
        long reads = 0;
        ByteView key = new ByteView();
        ByteView value = new ByteView();
        Cursor cursor = bucket.cursor();
        for (boolean found = cursor.first(); found; found = cursor.next()) {
            if (cursor.isBucket()) {
                Bucket child = bucket.bucket(cursor.keyBytes());
                reads += child == null ? 0 : readAll(child);
            } else {
                cursor.key(key);
                cursor.value(value);
                reads++;
            }
        }
        return reads;
    }

    private long readWrittenKeys(Bucket top) throws CommandFailure {
        ByteView value = new ByteView();
        for (NestedKey each : writtenKeys) {
            Bucket bucket = each.bucket == null ? top : top.bucket(each.bucket);
            if (bucket == null || !bucket.get(each.key, value)) {
                throw new CommandFailure("bench: read: invalid value");
            }
        }
        return writtenKeys.size();
    }
}
