package dev.plinth.server.process.hostile;

/**
 * Measurements of one {@link HostileLoad}.
 *
 * @param sent requests, or parts of them
 * @param microsBefore 99th percentile of a normal client's put latency before the load
 * @param microsDuring the same during the load
 * @param bytesBefore memory of the process before the load
 * @param bytesDuring peak memory during the load
 * @param bytesAfter memory after the clients had disconnected and the process had time to settle
 * @param keptBytes how much more memory it holds after the load than before, without garbage if
 *     that can be measured
 */
record LoadFigures(
        HostileLoad load,
        long sent,
        long microsBefore,
        long microsDuring,
        long bytesBefore,
        long bytesDuring,
        long bytesAfter,
        long keptBytes) {
    private static final String ROW = "%-31s %9s %9s %9s %9s %9s %9s %9s";

    /** The two header lines of the table. */
    static String heading() {
        return (ROW + "%n" + ROW)
                .formatted(
                        "", "", "p99 ms", "p99 ms", "MiB", "MiB", "MiB", "MiB", "load", "sent",
                        "before", "during", "before", "during", "after", "kept");
    }

    String row() {
        return ROW.formatted(
                load,
                sent,
                millis(microsBefore),
                millis(microsDuring),
                bytesBefore >> 20,
                bytesDuring >> 20,
                bytesAfter >> 20,
                keptBytes >> 20);
    }

    private static String millis(long micros) {
        return "%.1f".formatted(micros / 1e3);
    }
}
