package dev.plinth.jmh.pagestore;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Runs one {@link Store} for {@link StoreComparison}, in a JVM of its own. It reads one command per
 * line from standard input, and answers each with the nanoseconds that it took and a checksum of
 * what it has read. {@link StoreProcess} describes the commands.
 */
final class StoreWorker {
    /** Opens the store in a folder. The flag says whether commits are durable. */
    private final BiFunction<Path, Boolean, Store> opener;

    private @Nullable Store store;
    private Runnable endReader = () -> {};

    private StoreWorker(BiFunction<Path, Boolean, Store> opener) {
        this.opener = opener;
    }

    /** Serves the store that the only argument names. */
    public static void main(String[] arguments) throws IOException {
        switch (arguments[0]) {
            case Stores.PLINTH -> new StoreWorker(PlinthStore::new).serve(PlinthStore.DESCRIPTION);
            case Stores.MVSTORE -> new StoreWorker(MvStore::new).serve(MvStore.DESCRIPTION);
            case Stores.ROCKSDB -> new StoreWorker(RocksStore::new).serve(RocksStore.DESCRIPTION);
            default -> throw new IllegalArgumentException("unknown store " + arguments[0]);
        }
    }

    private void serve(String description) throws IOException {
        System.out.println(description);
        BufferedReader input =
                new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            long[] numbers = Arrays.stream(words).skip(1).mapToLong(Long::parseLong).toArray();
            long start = System.nanoTime();
            long checksum =
                    numbers.length == 0
                            ? runWithoutArguments(words[0])
                            : runOnRecords(words[0], numbers);
            System.out.println((System.nanoTime() - start) + " " + checksum);
        }
    }

    private Store store() {
        return Objects.requireNonNull(store, "no store is open");
    }

    private long runWithoutArguments(String command) {
        switch (command) {
            case "open", "open-durable" ->
                    store = opener.apply(Path.of("data"), command.equals("open-durable"));
            case "close" -> store().close();
            case "settle" -> store().finishWrites();
            case "begin-reader" -> endReader = store().beginReader();
            case "end-reader" -> endReader.run();
            case "scan" -> {
                return store().scan();
            }
            default -> throw new IllegalArgumentException("unknown command " + command);
        }
        return 0;
    }

    /**
     * Runs a command whose numbers are COUNT ORDER VALUE_BYTES VERSION FROM TO BATCH. The first
     * four select the records. Returns the checksum, or 0 for a write.
     */
    private long runOnRecords(String command, long[] numbers) {
        Store openStore = store();
        Records records = records(numbers);
        long from = numbers[4];
        long to = numbers[5];
        long batch = numbers[6];
        return switch (command) {
            case "put", "delete" -> {
                for (long at = from; at < to; at += batch) {
                    if (command.equals("put")) {
                        openStore.put(records, at, Math.min(to, at + batch));
                    } else {
                        openStore.delete(records, at, Math.min(to, at + batch));
                    }
                }
                yield 0;
            }
            case "get" -> openStore.getInOneTransaction(records, from, to);
            case "get-each" -> openStore.getEach(records, from, to);
            case "copy-each" -> openStore.copyEach(records, from, to);
            case "get-twice" -> {
                // Two threads get half of the records each. Each needs its own Records.
                long middle = (from + to) / 2;
                CompletableFuture<Long> other =
                        CompletableFuture.supplyAsync(
                                () -> openStore.getInOneTransaction(records(numbers), middle, to),
                                task -> new Thread(task).start());
                yield openStore.getInOneTransaction(records, from, middle) + other.join();
            }
            default -> throw new IllegalArgumentException("unknown command " + command);
        };
    }

    private static Records records(long[] numbers) {
        return new Records(numbers[0], (int) numbers[1], (int) numbers[2], (int) numbers[3]);
    }
}
