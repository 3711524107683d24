package dev.plinth.lab.restarts;

import dev.plinth.lab.compare.GoLoad;
import dev.plinth.lab.compare.PeerCluster;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/**
 * The load of {@code bench restarts}: etcd's Go client makes updates at a fixed rate, and goes on
 * whatever happens to the members.
 */
record SteadyLoad(GoLoad goLoad, PeerCluster cluster) {
    static final String TITLE = "300 updates/s, 3 watchers";

    private static final String FLAGS = "-work update -clients 64 -rate 300 -watchers 3 -steady";

    /**
     * The results of the calls of a period. Each call is timed from when it was due.
     *
     * @param failed the number of failed calls
     * @param seconds the length of the period
     */
    record CallStats(double p99Millis, double longestMillis, double failed, double seconds) {
        /** Stands for a period that was not measured. */
        static final CallStats NONE = new CallStats(Double.NaN, Double.NaN, Double.NaN, Double.NaN);
    }

    /** What the benchmark does while the load runs. */
    @FunctionalInterface
    interface Activity {
        void run() throws IOException, InterruptedException;
    }

    /** Opens new connections, and makes calls until the activity returns. */
    CallStats measureDuring(Activity activity) throws IOException, InterruptedException {
        Process process = goLoad.start(cluster, FLAGS);
        try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
            if (!GoLoad.STARTED.equals(output.readLine())) {
                throw new IOException(
                        goLoad.program()
                                + " did not start. If it does not know -steady, build it again");
            }
            activity.run();
            // The end of its input stops go-load. It then prints the number of calls, the seconds,
            // the p50, the p99, the p99.9, the longest call, and the number of failed calls.
            process.getOutputStream().close();
            String[] numbers = String.join(" ", output.lines().toList()).split(" ");
            if (process.waitFor() != 0 || numbers.length != 7) {
                throw new IOException("%s %s has failed".formatted(goLoad.program(), FLAGS));
            }
            return new CallStats(
                    Double.parseDouble(numbers[3]),
                    Double.parseDouble(numbers[5]),
                    Double.parseDouble(numbers[6]),
                    Double.parseDouble(numbers[1]));
        } finally {
            process.destroyForcibly();
        }
    }
}
