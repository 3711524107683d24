package dev.plinth.jmh.pagestore;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.IntFunction;

/**
 * Runs the benchmark cases of {@link StoreComparison}. Each store is a process that takes text
 * commands. {@link Content} builds the commands for puts and deletes, and tracks what the stores
 * must contain. In each round of a case, the stores take turns, so that changes in the machine's
 * speed affect all of them. Round 0 warms up compilers and caches, and does not count.
 *
 * <p>All stores get the same writes. In the cases that change a filled store, each round takes
 * other records than the earlier rounds. The fractions of the records that the cases use are chosen
 * for the present value of {@link #ROUNDS}. Each read is checked, and a scan checks the whole
 * content after writes.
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

    /**
     * One command of a read case, which starts at the record at position {@code from}. Returns the
     * nanoseconds that it took.
     */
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
        readCases(content);
        changeCases(content);
        measureLoad(count / 10, SMALL_VALUE_BYTES, /* nameSuffix= */ "");
        measureLoad(count / 50, LARGE_VALUE_BYTES, " of 4 KiB");
        measureSequentialSize();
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
        runOnAll("open");
        for (int batch : List.of(BATCH, 10, 10, BATCH)) {
            runOnAll(content.put(LOAD_ORDER, 0, content.count(), batch));
            runOnAll(content.delete(CHANGE_ORDER, 0, content.count() * 3 / 4, batch));
        }
        check(content);
        closeAndClear();
    }

    /**
     * Puts all records in random order. Large transactions save time. But after the first, each is
     * at most as large as the store so far, because bbolt splits pages only when it commits, and is
     * slow in overfull ones.
     */
    private Content fill() throws IOException {
        progress("filling the stores");
        Content content = new Content(count, SMALL_VALUE_BYTES);
        runOnAll("open");
        for (int from = 0; from < count; ) {
            int to = Math.min(count, from + Math.clamp(from, BATCH, SETUP_BATCH_MAX));
            runOnAll(content.put(LOAD_ORDER, from, to, /* batch= */ to - from));
            from = to;
        }
        reopen("open", content);
        return content;
    }

    private void readCases(Content content) throws IOException {
        long checksum = content.checksumOfScan();
        measureReads("scan", count, (store, _) -> store.read("scan", checksum));
        measureGets("random get", "get", content);
        measureGets("random get, two threads", "get-twice", content);
        measureGets("get in its own transaction, at best", "get-each", content);
        measureGets("get in its own transaction, as the manual shows it", "copy-each", content);
    }

    private void measureGets(String name, String command, Content content) throws IOException {
        int gets = count / 20;
        measureReads(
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
    private void measureReads(String name, int records, Piece piece) throws IOException {
        Map<StoreProcess, Long> positions = new HashMap<>();
        measure(
                name,
                (store, round) -> {
                    long first = positions.getOrDefault(store, 0L);
                    long done = 0;
                    long nanos = 0;
                    // The warm-up round takes twice as long. Positions wrap around after the last
                    // whole group of records.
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
    private void changeCases(Content content) throws IOException {
        int deletes = count / 40;
        measureWrites(
                "random delete",
                deletes,
                content,
                from -> content.delete(CHANGE_ORDER, from, from + deletes, BATCH));

        reopen("open-durable", content);
        content.changeValues(); // later puts write other values, so that a lost put shows
        int singles = count / 1000;
        measureWrites(
                "durable commits of one put",
                singles,
                content,
                from -> content.put(CHANGE_ORDER, from, from + singles, /* batch= */ 1));
        int puts = count / 100;
        // The first position that the previous case, with its warm-up round, has not used.
        int afterSingles = (ROUNDS + 1) * singles;
        measureWrites(
                "durable commits of 1,000 puts",
                puts,
                content,
                from -> putCommand(content, afterSingles + from, puts, BATCH));

        // No page can be reused while the reader is open, so the free list is long afterwards.
        reopen("open", content);
        int afterDeletes = (ROUNDS + 1) * deletes;
        runOnAll("begin-reader");
        runOnAll(putCommand(content, afterDeletes, 3 * count / 100, BATCH));
        runOnAll("end-reader");
        runOnAll("settle");
        int overwrites = count / 50;
        measureWrites(
                "overwrites after a long reader, 100 in a commit",
                overwrites,
                content,
                from -> putCommand(content, count / 2 + from, overwrites, /* batch= */ 100));
        closeAndClear();
    }

    private static String putCommand(Content content, long from, int puts, int batch) {
        return content.put(CHANGE_ORDER, from, from + puts, batch);
    }

    /**
     * Measures a case of writes, in which each round changes the next {@code records} records.
     * {@code command} returns a round's command, given the position of its first record.
     */
    private void measureWrites(
            String name, int records, Content content, IntFunction<String> command)
            throws IOException {
        measure(name, (store, round) -> write(store, command.apply(round * records), records));
        check(content);
    }

    /**
     * Runs a command that writes, and returns records per second. "settle" then finishes the
     * store's background writing, and is not timed.
     */
    private static double write(StoreProcess store, String command, int records)
            throws IOException {
        long nanos = store.run(command).nanos();
        store.run("settle");
        return records * 1e9 / nanos;
    }

    private void measureLoad(int records, int valueBytes, String nameSuffix) throws IOException {
        Content content = new Content(records, valueBytes);
        String command = content.put(LOAD_ORDER, 0, records, BATCH);
        measure(
                String.format(Locale.ROOT, "random load of %,d values%s", records, nameSuffix),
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
    private void measureSequentialSize() throws IOException {
        String name = "file after a sequential load";
        progress(name);
        Content content = new Content(count, SMALL_VALUE_BYTES);
        runOnAll("open");
        runOnAll(content.put(Records.ASCENDING, 0, count, BATCH));
        check(content);
        runOnAll("close");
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
        runOnAll("settle");
        runOnAll("close");
        runOnAll(command);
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

    private void runOnAll(String command) throws IOException {
        for (StoreProcess store : stores) {
            store.run(command);
        }
    }

    private void progress(String step) {
        System.err.printf(
                Locale.ROOT, "%4.0f s  %s%n", (System.nanoTime() - startNanos) / 1e9, step);
    }
}
