package dev.plinth.jmh.pagestore;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Compares the page store with other embedded stores, and prints the table of results for the
 * manual. {@code jmh/run} starts this, and {@code --help} describes it.
 */
public final class StoreComparison {
    private static final String HELP =
            """
            Compares Plinth's page store with LMDB, bbolt, MVStore and RocksDB. Prints a table in Markdown, with
            the medians of three rounds. The progress goes to standard error.

            Usage: jmh/run pagestore.StoreComparison DIRECTORY [OPTION]...

            DIRECTORY is on the disk to measure, and needs 4 GB. The stores get a new folder in it, which is
            deleted at the end.

            Options:
              --keys N         the number of records, from 10000 to 10000000 (default: 1000000)
              --read-millis N  how long each store reads in each round of a case (default: 300)
              --only NAME,...  measures only these: Plinth, LMDB, LMDB-writemap, bbolt, MVStore, RocksDB

            Keys have 24 bytes and values 100, and a transaction changes 1,000 records, unless a case says
            otherwise. Only the durable commits are synced, in all stores. Every result is checked.

            LMDB needs a C compiler and liblmdb-dev. bbolt needs Go and its own sources, which
            ".ci/get-peers.sh .peers --bbolt" fetches; set PLINTH_PEERS if they are in another folder.
            """;

    private record Settings(Path directory, int keys, int readMillis, List<String> stores) {}

    private StoreComparison() {}

    /** Exits with 1 if a store fails or returns a wrong result, and with 2 for wrong arguments. */
    public static void main(String[] arguments) {
        if (List.of(arguments).contains("--help")) {
            System.out.print(HELP);
            return;
        }
        try {
            compare(parse(arguments));
        } catch (IllegalArgumentException e) {
            System.err.println(e.getMessage() + "; see --help");
            System.exit(2);
        } catch (IOException e) {
            System.err.println(e.getMessage());
            System.exit(1);
        }
    }

    private static Settings parse(String[] arguments) {
        if (arguments.length == 0 || !Files.isDirectory(Path.of(arguments[0]))) {
            throw new IllegalArgumentException("the first argument must be an existing directory");
        }
        int keys = 1_000_000;
        int readMillis = 300;
        List<String> stores = Stores.ALL;
        for (int i = 1; i < arguments.length; i += 2) {
            String option = arguments[i];
            String value = i + 1 < arguments.length ? arguments[i + 1] : "";
            switch (option) {
                case "--keys" -> keys = parseNumber(option, value, 10_000, 10_000_000);
                case "--read-millis" -> readMillis = parseNumber(option, value, 1, 60_000);
                case "--only" ->
                        stores =
                                Arrays.stream(value.split(",", -1))
                                        .map(StoreComparison::parseStoreName)
                                        .distinct()
                                        .toList();
                default -> throw new IllegalArgumentException("unknown option " + option);
            }
        }
        return new Settings(Path.of(arguments[0]), keys, readMillis, stores);
    }

    private static int parseNumber(String option, String value, int least, int most) {
        int number = value.matches("[0-9]{1,9}") ? Integer.parseInt(value) : -1;
        if (number < least || number > most) {
            throw new IllegalArgumentException(
                    option + " needs a number from " + least + " to " + most);
        }
        return number;
    }

    private static String parseStoreName(String name) {
        return Stores.ALL.stream()
                .filter(name::equalsIgnoreCase)
                .findFirst()
                .orElseThrow(
                        () -> new IllegalArgumentException("--only: no store \"" + name + "\""));
    }

    private static void compare(Settings settings) throws IOException {
        Path folder = Files.createTempDirectory(settings.directory, "stores");
        List<StoreProcess> stores = new ArrayList<>();
        try {
            for (String name : settings.stores) {
                System.err.println("starting " + name);
                stores.add(Stores.start(name, folder));
            }
            long readNanos = settings.readMillis * 1_000_000L;
            System.out.print(
                    new ComparisonCases(stores, settings.keys, readNanos).run().markdown());
        } finally {
            stores.forEach(StoreProcess::close);
            BenchFolder.delete(folder);
        }
    }
}
