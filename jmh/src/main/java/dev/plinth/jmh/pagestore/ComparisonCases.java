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
 * commands. {@link ExpectedContent} builds the commands for puts and deletes, and tracks what the
 * stores must contain. In each round of a case, the stores take turns, so that changes in the
 * machine's speed affect all of them. Round 0 warms up compilers and caches, and does not count.
 *
 * <p>All stores get the same writes. In the cases that change a filled store, each round uses
 * records that the earlier rounds have not used. If you raise {@link #ROUNDS}, check that there are
 * still enough records for that. Each read is checked, and a scan checks the whole content after
 * writes.
 */
final class ComparisonCases {
    static final int ROUNDS = 3;

    private static final int SMALL_VALUE_BYTES = 100;
    private static final int LARGE_VALUE_BYTES = 4096;
    private static final int WRITES_PER_COMMIT = 1000;
    private static final int SETUP_WRITES_PER_COMMIT_MAX = 100_000;

    // Different shuffles, so that no case visits the records in the order in which they were put.
    private static final int LOAD_ORDER = 1;
    private static final int GET_ORDER = 2;
    private static final int CHANGE_ORDER = 3;

    /** One store's part of a round. Returns records per second. */
    private interface StoreRound {
        double run(StoreProcess store, int round) throws IOException;
    }

    /**
     * One command of a read case, which starts at the record at position {@code from}. Returns the
     * nanoseconds that it took.
     */
    private interface TimedRead {
        long run(StoreProcess store, long from) throws IOException;
    }

    private final List<StoreProcess> stores;
    private final int recordCount;
    private final long readNanosPerRound;
    private final ComparisonTable table;
    private final long startNanos = System.nanoTime();

    /**
     * Prepares the cases.
     *
     * @param recordCount how many records the large store has
     * @param readNanosPerRound how long each store reads in a round
     */
    ComparisonCases(List<StoreProcess> stores, int recordCount, long readNanosPerRound) {
        this.stores = stores;
        this.recordCount = recordCount;
        this.readNanosPerRound = readNanosPerRound;
        this.table = new ComparisonTable(stores);
    }

    ComparisonTable run() throws IOException {
        warmUp();
        ExpectedContent content = fill();
        measureReadCases(content);
        measureChangeCases(content);
        measureLoad(recordCount / 10, SMALL_VALUE_BYTES, /* nameSuffix= */ "");
        measureLoad(recordCount / 50, LARGE_VALUE_BYTES, " of 4 KiB");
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
        ExpectedContent content = new ExpectedContent(recordCount / 100, SMALL_VALUE_BYTES);
        runOnAll("open");
        for (int batch : List.of(WRITES_PER_COMMIT, 10, 10, WRITES_PER_COMMIT)) {
            runOnAll(content.putCommand(LOAD_ORDER, 0, content.count(), batch));
            runOnAll(content.deleteCommand(CHANGE_ORDER, 0, content.count() * 3 / 4, batch));
        }
        checkContent(content);
        closeAndClear();
    }

    /**
     * Puts all records in random order. Large transactions save time, but bbolt splits pages only
     * when it commits, and is slow while they are overfull. So each transaction after the first at
     * most doubles the number of records.
     */
    private ExpectedContent fill() throws IOException {
        progress("filling the stores");
        ExpectedContent content = new ExpectedContent(recordCount, SMALL_VALUE_BYTES);
        runOnAll("open");
        for (int from = 0; from < recordCount; ) {
            int to =
                    Math.min(
                            recordCount,
                            from
                                    + Math.clamp(
                                            from, WRITES_PER_COMMIT, SETUP_WRITES_PER_COMMIT_MAX));
            runOnAll(content.putCommand(LOAD_ORDER, from, to, /* batch= */ to - from));
            from = to;
        }
        reopen("open", content);
        return content;
    }

    private void measureReadCases(ExpectedContent content) throws IOException {
        long checksum = content.checksumOfScan();
        measureReads("scan", recordCount, (store, _) -> store.runCheckedRead("scan", checksum));
        measureGets("random get", "get", content);
        measureGets("random get, two threads", "get-twice", content);
        measureGets("get in its own transaction, at best", "get-each", content);
        measureGets("get in its own transaction, as the manual shows it", "copy-each", content);
    }

    private void measureGets(String name, String command, ExpectedContent content)
            throws IOException {
        int gets = recordCount / 20;
        measureReads(
                name,
                gets,
                (store, from) ->
                        store.runCheckedRead(
                                content.command(command, GET_ORDER, from, from + gets, gets),
                                content.checksumOfGets(GET_ORDER, from, from + gets)));
    }

    /**
     * Measures a case of reads. Each store cycles through the records until the round's time is
     * over.
     */
    private void measureReads(String name, int recordsPerCommand, TimedRead timedRead)
            throws IOException {
        Map<StoreProcess, Long> positions = new HashMap<>();
        measure(
                name,
                (store, round) -> {
                    long first = positions.getOrDefault(store, 0L);
                    long done = 0;
                    long nanos = 0;
                    // The warm-up round takes twice as long. Positions wrap around after the last
                    // whole group of records.
                    for (;
                            nanos < (round == 0 ? 2 : 1) * readNanosPerRound;
                            done += recordsPerCommand) {
                        nanos +=
                                timedRead.run(
                                        store,
                                        (first + done)
                                                % (recordCount - recordCount % recordsPerCommand));
                    }
                    positions.put(store, first + done);
                    return done * 1e9 / nanos;
                });
    }

    /**
     * Measures deletes, durable commits, and overwrites after a long reader. The durable commits
     * put back some of the deleted records, so their keys are new.
     */
    private void measureChangeCases(ExpectedContent content) throws IOException {
        int deletes = recordCount / 40;
        measureWrites(
                "random delete",
                deletes,
                content,
                from ->
                        content.deleteCommand(
                                CHANGE_ORDER, from, from + deletes, WRITES_PER_COMMIT));

        reopen("open-durable", content);
        content.changeValues(); // later puts write other values, so that a lost put shows
        int singlePuts = recordCount / 1000;
        measureWrites(
                "durable commits of one put",
                singlePuts,
                content,
                from -> content.putCommand(CHANGE_ORDER, from, from + singlePuts, /* batch= */ 1));
        int puts = recordCount / 100;
        // The first position that the previous case, with its warm-up round, has not used.
        int afterSinglePuts = (ROUNDS + 1) * singlePuts;
        measureWrites(
                "durable commits of 1,000 puts",
                puts,
                content,
                from -> putCommand(content, afterSinglePuts + from, puts, WRITES_PER_COMMIT));

        // No page can be reused while the reader is open, so the free list is long afterwards.
        reopen("open", content);
        int afterDeletes = (ROUNDS + 1) * deletes;
        runOnAll("begin-reader");
        runOnAll(putCommand(content, afterDeletes, 3 * recordCount / 100, WRITES_PER_COMMIT));
        runOnAll("end-reader");
        runOnAll("settle");
        int overwrites = recordCount / 50;
        measureWrites(
                "overwrites after a long reader, 100 in a commit",
                overwrites,
                content,
                from -> putCommand(content, recordCount / 2 + from, overwrites, /* batch= */ 100));
        closeAndClear();
    }

    private static String putCommand(ExpectedContent content, long from, int puts, int batch) {
        return content.putCommand(CHANGE_ORDER, from, from + puts, batch);
    }

    /**
     * Measures a case of writes, in which each round changes the next {@code records} records.
     * {@code command} returns a round's command, given the position of its first record.
     */
    private void measureWrites(
            String name, int records, ExpectedContent content, IntFunction<String> command)
            throws IOException {
        measure(name, (store, round) -> write(store, command.apply(round * records), records));
        checkContent(content);
    }

    /**
     * Runs a command that writes, and returns records per second. Afterwards, the command "settle"
     * lets the store finish its background writing. That is not timed.
     */
    private static double write(StoreProcess store, String command, int records)
            throws IOException {
        long nanos = store.run(command).nanos();
        store.run("settle");
        return records * 1e9 / nanos;
    }

    private void measureLoad(int records, int valueBytes, String nameSuffix) throws IOException {
        ExpectedContent content = new ExpectedContent(records, valueBytes);
        String command = content.putCommand(LOAD_ORDER, 0, records, WRITES_PER_COMMIT);
        measure(
                String.format(Locale.ROOT, "random load of %,d values%s", records, nameSuffix),
                (store, _) -> {
                    store.run("open");
                    double rate = write(store, command, records);
                    store.runCheckedRead("scan", content.checksumOfScan());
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
        ExpectedContent content = new ExpectedContent(recordCount, SMALL_VALUE_BYTES);
        runOnAll("open");
        runOnAll(content.putCommand(Records.ASCENDING, 0, recordCount, WRITES_PER_COMMIT));
        checkContent(content);
        runOnAll("close");
        Map<String, Double> sizes = new HashMap<>();
        for (StoreProcess store : stores) {
            sizes.put(store.name(), (double) store.fileBytes());
        }
        table.addSizes(name, sizes);
    }

    private void measure(String name, StoreRound storeRound) throws IOException {
        progress(name);
        Map<String, List<Double>> rates = new HashMap<>();
        for (int round = 0; round <= ROUNDS; round++) {
            for (int i = 0; i < stores.size(); i++) {
                StoreProcess store = stores.get((round + i) % stores.size());
                double rate = storeRound.run(store, round);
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
    private void reopen(String command, ExpectedContent content) throws IOException {
        runOnAll("settle");
        runOnAll("close");
        runOnAll(command);
        checkContent(content);
    }

    private void closeAndClear() throws IOException {
        for (StoreProcess store : stores) {
            store.run("close");
            store.clear();
        }
    }

    private void checkContent(ExpectedContent content) throws IOException {
        long checksum = content.checksumOfScan();
        for (StoreProcess store : stores) {
            store.runCheckedRead("scan", checksum);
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
