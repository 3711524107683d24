package dev.plinth.tools.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TimeTextTest {
    private static final Instant NOW = Instant.parse("2026-12-24T19:30:00Z");
    private static final Instant SIX = Instant.parse("2026-12-24T18:00:00Z");

    @ParameterizedTest
    @ValueSource(
            strings = {
                "2026-12-24T18:00:00Z",
                "2026-12-24t18:00z",
                " 2026-12-24 19:00:00+01:00\n",
                "2026-12-24T19:00:00.000+0100",
                "2026-12-24T13:00:00,000000000-05:00",
                "2026-12-24T19:00+01:00[Europe/Berlin]",
                "2026-12-24 19:00 Europe/Berlin",
                "2026-12-24 13:00 Etc/GMT+5",
                "2026/12/24 18:00:00 UTC",
                "2026-12-25 02:00:00 +0800 CST m=+0.000012",
                "Thu 2026-12-24 19:00:00 CET",
                "Thu Dec 24 18:00:00 UTC 2026",
                "Thu Dec 24 21:00:00 +03 2026",
                "Thu Dec 24 23:45:00 +0545 2026",
                "Thu Dec 24 01:00:00 PM EST 2026",
                "Fri Dec 25 12:00:00 AM +06 2026",
                "Thu 24 Dec 2026 06:00:00\u202fPM UTC",
                "Thu 24 Dec 18:00:00 GMT 2026",
                "Thu, 24 Dec 2026 14:30:00 -0330",
                "Thu Dec 24 19:00:00 2026 +0100",
                "Thu Dec 24 2026 19:00:00 GMT+0100 (Central European Standard Time)",
                "December 24th, 2026 at 7:00 p.m. UTC+1",
                "18:00 UTC",
                "yesterday 23:00 +05",
                "@1798135200",
                "1798135200.000",
                "1798135200000",
                "90m ago",
                "1h30m ago",
                "1.5 hours ago",
                "an hour and 30 minutes ago",
                "-90min",
                "now-5400s"
            })
    void readsTheUsualForms(String text) {
        assertThat(TimeText.parse(text, NOW, ZoneId.of("Asia/Tokyo"))).isEqualTo(SIX);
    }

    @ParameterizedTest
    @CsvSource({
        "Thu Dec 24 12:00:00 CST 2026, America/Chicago",
        "Thu Dec 24 13:00:00 CDT 2026, America/Chicago",
        "Fri Dec 25 02:00:00 CST 2026, Asia/Shanghai",
        "Thu Dec 24 23:30:00 IST 2026, Asia/Kolkata",
        "Thu Dec 24 10:00:00 PST 2026, America/Los_Angeles"
    })
    void machineSaysWhatItsOwnAbbreviationMeans(String text, ZoneId machine) {
        assertThat(TimeText.parse(text, NOW, machine)).isEqualTo(SIX);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "Thu Dec 24 12:00:00 CST 2026 | -06:00 in North America, +08:00 in China",
                "2026-12-24 18:00:00 | no time zone; add UTC, or +08:00 for the zone of this",
                "2026-10-25 02:30 Europe/Berlin | twice; write +02:00 or +01:00",
                "2026-03-29 02:30 Europe/Berlin | skipped 2026-03-29T02:30",
                "2026-12-24 | no time of day",
                "'' | no time of day",
                "Dec 24 18:00:00 UTC | needs one year, month and day",
                "01/02/2026 18:00 UTC | \"01/02/2026\" is not understood",
                "Do 24. Dez 19:00:00 CET 2026 | \"Do\" is not understood; write it like",
                "2026-12-24 18:00 UTC CET | \"CET\" is not understood",
                "Thu Dec 23 18:00:00 UTC 2026 | is a Wednesday, not a Thursday",
                "2026-02-30T18:00:00Z | there is no such time",
                "2026-12-24 18:00 PM UTC | an hour from 1 to 12",
                "5 ago | needs numbers with the units",
                "2 months ago | needs numbers with the units"
            })
    void namesTheCauseInsteadOfGuessing(String text, String message) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> TimeText.parse(text, NOW, ZoneOffset.ofHours(8)))
                .withMessageContaining(message);
    }
}
