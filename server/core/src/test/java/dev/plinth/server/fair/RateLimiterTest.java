package dev.plinth.server.fair;

import static java.lang.Double.POSITIVE_INFINITY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class RateLimiterTest {
    private static final long SECOND = 1_000_000_000;
    private long now = -5 * SECOND;

    @ParameterizedTest
    @ValueSource(
            strings = {
                "user=ci,calls=100,bytes=2KiB;keyspace=shop,prefix=/a=b/,bytes=1.5MB",
                "user=ci calls=100/s bytes=2Ki\nprefix='/a=b/' keyspace=shop bytes=1500kb/s\n",
                "user=ci calls=100 bytes=2 KiB keyspace=shop prefix=/a=b/ bytes=1.5 MB/s",
                "user=ci,calls=100 /s,bytes='2048 B';keyspace=shop,prefix=/a=b/,Bytes=1500 kB",
                ";user=\"ci\", Calls=100, bytes=2048, keyspace=Shop, prefix=/a=b/, bytes=1.5M;"
            })
    void limitsAreReadAsPeopleWriteThem(String text) {
        assertThat(RateLimitSyntax.parse(text))
                .containsExactly(
                        new RateLimit("*", "ci", null, 100, 2048),
                        new RateLimit("shop", null, "/a=b/", POSITIVE_INFINITY, 1_500_000));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    user=ci                         | and then calls or bytes
                    calls=5,user=ci                 | and then calls or bytes
                    user=ci,qps=5                   | the fields are
                    user=ci,calls=0                 | above 0
                    user=ci,calls=5MB               | such as 100
                    user=ci,calls=5/m               | per second
                    user=ci,bytes=10 M B            | "B": expected NAME=VALUE
                    user=ci,bytes=10 ducks          | such as 500kB
                    user=7 MB,calls=1               | expected NAME=VALUE
                    user=,calls=5                   | value is missing
                    user=a,user=b,calls=5           | has user already
                    prefix=/a/*,calls=5             | no patterns
                    user=a,calls=5;user=a,bytes=5   | such a limit already
                    """)
    void mistakesAreNamed(String text, String message) {
        assertThatThrownBy(() -> RateLimitSyntax.parse(text)).hasMessageContaining(message);
    }

    private RateLimiter limiter(String limits, String keyspace) {
        return new RateLimiter(RateLimitSyntax.parse(limits), keyspace, () -> now);
    }

    private static long call(RateLimiter limiter, String user, String key, long bytes) {
        return limiter.admit(limiter.bucketKeys(user, key::startsWith), bytes, SECOND);
    }

    @Test
    void burstPassesThenCallsWaitAndThenAreRefused() {
        RateLimiter two = limiter("user=ci,calls=2", "main");
        long[] waits = new long[7];
        for (int i = 0; i < waits.length; i++) {
            waits[i] = call(two, "ci", "", 0);
        }
        assertThat(waits).containsExactly(0, 0, 0, SECOND / 2, SECOND, -1, -1);
        assertThat(call(two, "other", "", 0)).isZero();
        now += 3 * SECOND / 2;
        assertThat(call(two, "ci", "", 0)).isZero();
    }

    @Test
    void largeCallPassesAndLaterOnesPayForIt() {
        RateLimiter bytes = limiter("prefix=/events/,bytes=1kB", "main");
        assertThat(call(bytes, "a", "/events/1", 1500)).isZero();
        assertThat(call(bytes, "b", "/events/2", 0)).isEqualTo(SECOND / 2);
        bytes.chargeBytes(bytes.bucketKeys("a", _ -> true), 1000);
        assertThat(call(bytes, "b", "/events/2", 0)).isEqualTo(RateLimiter.REFUSED);
        assertThat(call(bytes, "b", "/pods/1", 0)).isZero();
    }

    @Test
    void namesReplaceTheStar() {
        String limits = "user=*,calls=0.1; user=api,calls=99; keyspace=big,user=*,calls=99";
        RateLimiter main = limiter(limits, "main");
        RateLimiter big = limiter(limits, "big");
        for (int user = 0; user < 200; user++) {
            assertThat(call(main, "u" + user, "", 0)).isZero();
        }
        assertThat(call(main, "u0", "", 0)).isEqualTo(RateLimiter.REFUSED);
        for (int i = 0; i < 10; i++) {
            assertThat(call(main, "api", "", 0)).isZero();
            assertThat(call(big, "u0", "", 0)).isZero();
        }
    }
}
