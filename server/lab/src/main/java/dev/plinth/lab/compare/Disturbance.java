package dev.plinth.lab.compare;

import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.util.List;

/**
 * The latencies of puts at a steady rate, without and with some other work of the server, such as a
 * compaction. This is one round of {@code bench disturbance}.
 *
 * @param undisturbed the puts shortly before the work
 * @param during the puts that were due during the work
 * @param seconds how long the work took
 * @param size how much work it was, in the unit that its {@link Cause} names
 */
record Disturbance(Latencies undisturbed, Latencies during, double seconds, double size) {

    /** The kinds of work that disturb the puts. */
    enum Cause {
        SNAPSHOT("while a client reads snapshots", "size of the database file, MiB"),
        COMPACTION("during a compaction", "freed in the database file, MiB"),
        DEFRAGMENTATION("during a defragmentation", "database file shrank by, MiB"),
        CATCH_UP("while a follower catches up", "snapshots sent");

        private final String when;
        private final String sizeName;

        Cause(String when, String sizeName) {
            this.when = when;
            this.sizeName = sizeName;
        }

        /** Says when the puts were disturbed, for the title of a table. */
        String when() {
            return when;
        }

        List<Figure<Disturbance>> figures() {
            return List.of(
                    new Figure<>(
                            "put p99: undisturbed, ms",
                            each -> each.undisturbed.percentileMillis(99)),
                    new Figure<>(
                            "put p99: disturbed, ms", each -> each.during.percentileMillis(99)),
                    new Figure<>("p99: disturbed to undisturbed", Disturbance::p99Ratio),
                    new Figure<>(
                            "put p50: undisturbed, ms",
                            each -> each.undisturbed.percentileMillis(50)),
                    new Figure<>(
                            "put p50: disturbed, ms", each -> each.during.percentileMillis(50)),
                    new Figure<>(
                            "put max: disturbed, ms", each -> each.during.percentileMillis(100)),
                    new Figure<>("puts while disturbed", each -> each.during.count()),
                    new Figure<>("puts that failed", each -> each.during.failures()),
                    new Figure<>("disturbed for, s", Disturbance::seconds),
                    new Figure<>(sizeName, Disturbance::size));
        }
    }

    /** The work that disturbs the puts. */
    @FunctionalInterface
    interface Work {
        void run() throws IOException, InterruptedException;
    }

    /** Does the work while the puts go on. The size is unknown until {@link #withSize}. */
    static Disturbance measure(Work work, PacedPuts puts, Latencies undisturbed)
            throws IOException, InterruptedException {
        puts.startPhase();
        long start = System.nanoTime();
        work.run();
        double seconds = (System.nanoTime() - start) / 1e9;
        return new Disturbance(undisturbed, puts.finishPhase(), seconds, Double.NaN);
    }

    Disturbance withSize(double newSize) {
        return new Disturbance(undisturbed, during, seconds, newSize);
    }

    private double p99Ratio() {
        return during.percentileMillis(99) / undisturbed.percentileMillis(99);
    }
}
