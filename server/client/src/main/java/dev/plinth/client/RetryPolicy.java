package dev.plinth.client;

import dev.plinth.client.engine.RetryRules;
import java.time.Duration;
import java.util.Locale;

/**
 * How often calls are retried, and with what pause. The policy applies to reads while servers are
 * unavailable, to calls that were certainly never sent, and to calls rejected because of an expired
 * token, by a learner, or by a member that has just started. The client first tries as many servers
 * as form a quorum, without a pause; then it pauses. It never retries a write that may have been
 * carried out, whatever the policy says.
 *
 * @param attemptsMax number of attempts including the first, at least 1
 * @param pause time between rounds
 * @param jitter fraction by which the pause varies, from 0 to 1
 */
public record RetryPolicy(int attemptsMax, Duration pause, double jitter) {
    /** The policy of etcd's Go client. */
    public static final RetryPolicy DEFAULT = new RetryPolicy(100, Duration.ofMillis(25), 0.1);

    /** No retries. */
    public static final RetryPolicy NONE = new RetryPolicy(1, Duration.ZERO, 0);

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

    RetryRules retries() {
        return new RetryRules(attemptsMax, pause.toNanos(), jitter, true);
    }
}
