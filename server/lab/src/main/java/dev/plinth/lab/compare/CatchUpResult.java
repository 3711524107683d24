package dev.plinth.lab.compare;

import static java.lang.Double.NaN;

import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.tools.load.Latencies;
import java.util.List;

/**
 * The results of one round of {@code bench catch-up}: how a follower that catches up affects the
 * latency of puts and the memory of the members. {@link CatchUpCommand} fills in the fields.
 * Figures that were not measured are NaN.
 */
final class CatchUpResult {
    static final List<Figure<CatchUpResult>> FIGURES =
            List.of(
                    new Figure<>("written meanwhile, MiB", each -> each.behindMebibytes),
                    new Figure<>("snapshots sent", each -> each.snapshots),
                    new Figure<>("caught up after, s", each -> each.seconds),
                    new Figure<>("put p50: undisturbed, ms", each -> each.undisturbed.p50()),
                    new Figure<>("put p50: follower away, ms", each -> each.away.p50()),
                    new Figure<>("put p50: catching up, ms", each -> each.catchingUp.p50()),
                    new Figure<>("put p99: undisturbed, ms", each -> each.undisturbed.p99()),
                    new Figure<>("put p99: follower away, ms", each -> each.away.p99()),
                    new Figure<>("put p99: back in step, ms", each -> each.afterShortAbsence.p99()),
                    new Figure<>("put p99: catching up, ms", each -> each.catchingUp.p99()),
                    new Figure<>(
                            "p99: catching up to undisturbed",
                            CatchUpResult::p99RatioToUndisturbed),
                    new Figure<>(
                            "p99: catching up to follower away", CatchUpResult::p99RatioToAway),
                    new Figure<>("put max: undisturbed, ms", each -> each.undisturbed.max()),
                    new Figure<>("put max: follower away, ms", each -> each.away.max()),
                    new Figure<>("put max: catching up, ms", each -> each.catchingUp.max()),
                    new Figure<>("puts that failed", each -> each.failures),
                    new Figure<>("leader: follower away, MiB", each -> each.leaderMebibytesBefore),
                    new Figure<>("leader: catching up, MiB", each -> each.leaderMebibytesDuring),
                    new Figure<>("leader: extra, MiB", CatchUpResult::leaderExtraMebibytes),
                    new Figure<>(
                            "follower: back in step, MiB", each -> each.followerMebibytesBefore),
                    new Figure<>(
                            "follower: catching up, MiB", each -> each.followerMebibytesDuring),
                    new Figure<>("follower: extra, MiB", CatchUpResult::followerExtraMebibytes));

    /** Latencies of puts, in milliseconds. */
    record Times(double p50, double p99, double max) {
        static final Times UNKNOWN = new Times(NaN, NaN, NaN);

        static Times of(Latencies phase) {
            return new Times(
                    phase.percentileMillis(50),
                    phase.percentileMillis(99),
                    phase.percentileMillis(100));
        }
    }

    /** How much was written while the follower was away. */
    double behindMebibytes = NaN;

    /** How many snapshots the leader sent for the catch-up. */
    double snapshots = NaN;

    /** How long the catch-up took. */
    double seconds = NaN;

    /** The puts while all members were up. */
    Times undisturbed = Times.UNKNOWN;

    /** The puts while the follower was away. */
    Times away = Times.UNKNOWN;

    /** The puts when the follower came back after a moment and had missed almost nothing. */
    Times afterShortAbsence = Times.UNKNOWN;

    /** The puts when the follower came back and had missed the writes of {@code --behind}. */
    Times catchingUp = Times.UNKNOWN;

    /** How many puts failed during the catch-up. */
    double failures = NaN;

    /** Peak memory of the leader in MiB, before and during the catch-up. */
    double leaderMebibytesBefore = NaN;

    double leaderMebibytesDuring = NaN;

    /** Peak memory of the follower in MiB, after the short absence and during the catch-up. */
    double followerMebibytesBefore = NaN;

    double followerMebibytesDuring = NaN;

    /** The ratio of the p99 during the catch-up to the p99 with all members up. */
    double p99RatioToUndisturbed() {
        return catchingUp.p99() / undisturbed.p99();
    }

    /** The ratio of the p99 during the catch-up to the p99 while the follower was away. */
    double p99RatioToAway() {
        return catchingUp.p99() / away.p99();
    }

    double leaderExtraMebibytes() {
        return leaderMebibytesDuring - leaderMebibytesBefore;
    }

    double followerExtraMebibytes() {
        return followerMebibytesDuring - followerMebibytesBefore;
    }
}
