package dev.plinth.jmh.pagestore;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.IntFunction;

/**
 * The cases of {@link StoreComparison}. In each round of a case, the stores take turns, so that
 * changes in the machine's speed affect all of them. Round 0 warms up compilers and caches, and
 * does not count.
 *
 * <p>All stores get the same writes. Each round changes another fraction of the records, and these
 * fractions assume the present value of {@link #ROUNDS}. Each read is checked, and a scan checks
 * the whole content after writes.
 */
final class ComparisonCases {
    static final int ROUNDS = 3;

    private static final int SMALL_VALUE_BYTES = 100;
    private static final int LARGE_VALUE_BYTES = 4096;
    private static final int BATCH = 1000;
    private static final int SETUP_BATCH_MAX = 100_000;

    // Different shuffles, so that no case visits the records in the order in which they were put.
    private static final int LOAD_ORDER = 1;
    private static final int GET_ORDER = 2;
    private static final int CHANGE_ORDER = 3;

    /** One store's part of a round. Returns records per second. */
    private interface Turn {
        double run(StoreProcess store, int round) throws IOException;
    }

    /** A piece of a read case. Returns the nanoseconds that it took. */
    private interface Piece {
        long run(StoreProcess store, long from) throws IOException;
    }

    private final List<StoreProcess> stores;
    private final int count;
    private final long readNanos;
    private final ComparisonTable table;
    private final long startNanos = System.nanoTime();

    /**
     * Prepares the cases.
     *
     * @param count how many records the large store has
     * @param readNanos how long each store reads in a round
     */
    ComparisonCases(List<StoreProcess> stores, int count, long readNanos) {
        this.stores = stores;
        this.count = count;
        this.readNanos = readNanos;
        this.table = new ComparisonTable(stores);
    }

    ComparisonTable run() throws IOException {
        warmUp();
        Content content = fill();
        reads(content);
        changes(content);
        load(count / 10, SMALL_VALUE_BYTES, "");
        load(count / 50, LARGE_VALUE_BYTES, " of 4 KiB");
        sequentialSize();
        progress("done");
        return table;
    }

    /**
     * Runs many small transactions first. A case alone has too few for a JVM to compile the code
     * that runs once per transaction.
     */
    private void warmUp() throws IOException {
        progress("warming up");
        Content content = new Content(count / 100, SMALL_VALUE_BYTES);
        all("open");
        for (int batch : List.of(BATCH, 10, 10, BATCH)) {
            all(content.put(LOAD_ORDER, 0, content.count(), batch));
            all(content.delete(CHANGE_ORDER, 0, content.count() * 3 / 4, batch));
        }
        check(content);
        closeAndClear();
    }

    /**
     * Puts all records in random order. Large transactions save time, but they must grow with the
     * store, because bbolt splits pages only when it commits.
     */
    private Content fill() throws IOException {
        progress("filling the stores");
        Content content = new Content(count, SMALL_VALUE_BYTES);
        all("open");
        for (int from = 0; from < count; ) {
            int to = Math.min(count, from + Math.clamp(from, BATCH, SETUP_BATCH_MAX));
            all(content.put(LOAD_ORDER, from, to, to - from));
            from = to;
        }
        reopen("open", content);
        return content;
    }

    private void reads(Content content) throws IOException {
        long checksum = content.checksumOfScan();
        timed("scan", count, (store, _) -> store.read("scan", checksum));
        gets("random get", "get", content);
        gets("random get, two threads", "get-twice", content);
        gets("get in its own transaction, at best", "get-each", content);
        gets("get in its own transaction, as the manual shows it", "copy-each", content);
    }

    private void gets(String name, String command, Content content) throws IOException {
        int gets = count / 20;
        timed(
                name,
                gets,
                (store, from) ->
                        store.read(
                                content.command(command, GET_ORDER, from, from + gets, gets),
                                content.checksumOfGets(GET_ORDER, from, from + gets)));
    }

    /**
     * Measures a case of reads. Each store cycles through the records, {@code records} at a time,
     * until the round's time is over.
     */
    private void timed(String name, int records, Piece piece) throws IOException {
        Map<StoreProcess, Long> positions = new HashMap<>();
        measure(
                name,
                (store, round) -> {
                    long first = positions.getOrDefault(store, 0L);
                    long done = 0;
                    long nanos = 0;
                    for (; nanos < (round == 0 ? 2 : 1) * readNanos; done += records) {
                        nanos += piece.run(store, (first + done) % (count - count % records));
                    }
                    positions.put(store, first + done);
                    return done * 1e9 / nanos;
                });
    }

    /**
     * Measures deletes, durable commits, and overwrites after a long reader. The durable commits
     * put back some of the deleted records, so their keys are new.
     */
    private void changes(Content content) throws IOException {
        int deletes = count / 40;
        writes(
                "random delete",
                deletes,
                content,
                from -> content.delete(CHANGE_ORDER, from, from + deletes, BATCH));

        reopen("open-durable", content);
        content.changeValues();
        int singles = count / 1000;
        writes(
                "durable commits of one put",
                singles,
                content,
                from -> content.put(CHANGE_ORDER, from, from + singles, 1));
        int puts = count / 100;
        int afterSingles = (ROUNDS + 1) * singles;
        writes(
                "durable commits of 1,000 puts",
                puts,
                content,
                from -> put(content, afterSingles + from, puts, BATCH));

        // No page can be reused while the reader is open, so the free list is long afterwards.
        reopen("open", content);
        int afterDeletes = (ROUNDS + 1) * deletes;
        all("begin-reader");
        all(put(content, afterDeletes, 3 * count / 100, BATCH));
        all("end-reader");
        all("settle");
        int overwrites = count / 50;
        writes(
                "overwrites after a long reader, 100 in a commit",
                overwrites,
                content,
                from -> put(content, count / 2 + from, overwrites, 100));
        closeAndClear();
    }

    private static String put(Content content, long from, int puts, int batch) {
        return content.put(CHANGE_ORDER, from, from + puts, batch);
    }

    /**
     * Measures a case of writes, in which each round changes the next {@code records} records.
     * {@code command} returns a round's command, given the position of its first record.
     */
    private void writes(String name, int records, Content content, IntFunction<String> command)
            throws IOException {
        measure(name, (store, round) -> write(store, command.apply(round * records), records));
        check(content);
    }

    private static double write(StoreProcess store, String command, int records)
            throws IOException {
        long nanos = store.run(command).nanos();
        store.run("settle");
        return records * 1e9 / nanos;
    }

    private void load(int records, int valueBytes, String values) throws IOException {
        Content content = new Content(records, valueBytes);
        String command = content.put(LOAD_ORDER, 0, records, BATCH);
        measure(
                String.format(Locale.ROOT, "random load of %,d values%s", records, values),
                (store, _) -> {
                    store.run("open");
                    double rate = write(store, command, records);
                    store.read("scan", content.checksumOfScan());
                    store.run("close");
                    store.clear();
                    return rate;
                });
    }

    /**
     * Measures the size of the files after a load in key order. A size is the same each time, so
     * this needs no rounds.
     */
    private void sequentialSize() throws IOException {
        String name = "file after a sequential load";
        progress(name);
        Content content = new Content(count, SMALL_VALUE_BYTES);
        all("open");
        all(content.put(Records.ASCENDING, 0, count, BATCH));
        check(content);
        all("close");
        Map<String, Double> sizes = new HashMap<>();
        for (StoreProcess store : stores) {
            sizes.put(store.name(), (double) store.fileBytes());
        }
        table.addSizes(name, sizes);
    }

    private void measure(String name, Turn turn) throws IOException {
        progress(name);
        Map<String, List<Double>> rates = new HashMap<>();
        for (int round = 0; round <= ROUNDS; round++) {
            for (int i = 0; i < stores.size(); i++) {
                StoreProcess store = stores.get((round + i) % stores.size());
                double rate = turn.run(store, round);
                if (round > 0) {
                    rates.computeIfAbsent(store.name(), _ -> new ArrayList<>()).add(rate);
                }
            }
        }
        Map<String, Double> medians = new HashMap<>();
        rates.forEach(
                (store, all) -> medians.put(store, all.stream().sorted().toList().get(ROUNDS / 2)));
        table.addRates(name, medians);
    }

    /**
     * Closes all stores, opens them with this command, and checks their content. The check's scan
     * also brings all records into each store's memory.
     */
    private void reopen(String command, Content content) throws IOException {
        all("settle");
        all("close");
        all(command);
        check(content);
    }

    private void closeAndClear() throws IOException {
        for (StoreProcess store : stores) {
            store.run("close");
            store.clear();
        }
    }

    private void check(Content content) throws IOException {
        long checksum = content.checksumOfScan();
        for (StoreProcess store : stores) {
            store.read("scan", checksum);
        }
    }

    private void all(String command) throws IOException {
        for (StoreProcess store : stores) {
            store.run(command);
        }
    }

    private void progress(String step) {
        System.err.printf(
                Locale.ROOT, "%4.0f s  %s%n", (System.nanoTime() - startNanos) / 1e9, step);
    }
}
