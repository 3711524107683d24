package dev.plinth.client;

import dev.plinth.client.engine.RetryRules;
import java.time.Duration;
import java.util.Locale;

/**
 * How often calls are retried, and with what pause. The policy applies to reads while servers are
 * unavailable, and to calls that were certainly never sent. It also applies to calls that were
 * rejected because their token had expired, because users or roles changed meanwhile, or because
 * the member is a learner, has just started or waits for its disk. Attempts come in rounds: the
 * client tries as many servers as form a quorum, and pauses only after the last of them. It never
 * retries a write that may have been carried out, whatever the policy says.
 *
 * @param attemptsMax number of attempts including the first, at least 1
 * @param pause time between rounds
 * @param jitter fraction by which the pause varies, from 0 to 1
 */
public record RetryPolicy(int attemptsMax, Duration pause, double jitter) {
    /** The policy of etcd's Go client. */
    public static final RetryPolicy DEFAULT =
            new RetryPolicy(/* attemptsMax= */ 100, Duration.ofMillis(25), /* jitter= */ 0.1);

    /** No retries. */
    public static final RetryPolicy NONE =
            new RetryPolicy(/* attemptsMax= */ 1, Duration.ZERO, /* jitter= */ 0);

    public RetryPolicy {
        if (attemptsMax < 1 || pause.isNegative() || !(jitter >= 0 && jitter <= 1)) {
            throw new IllegalArgumentException(
                    String.format(
                            Locale.ROOT,
                            "attemptsMax %d, pause %s, jitter %s",
                            attemptsMax,
                            pause,
                            jitter));
        }
    }

    RetryRules toRules() {
        return new RetryRules(
                attemptsMax, pause.toNanos(), jitter, /* retriesStartingMember= */ true);
    }
}
