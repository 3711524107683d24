package dev.plinth.lab.conditions;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The conditions under which a benchmark runs the members that it starts: TLS, limits of CPU time
 * and disk writes, and a delay between the members.
 *
 * @param isSecure whether clients and peers use mutual TLS
 * @param milliCores CPU limit of each member, in thousandths of a core; 0 for none
 * @param diskWritesPerSecond how many writes per second each member's disk accepts; 0 for no limit
 * @param roundTrip time that is added to each round trip between two members
 */
public record Conditions(
        boolean isSecure, int milliCores, int diskWritesPerSecond, Duration roundTrip) {
    /** Plain text, no limits, and no added latency. */
    public static final Conditions IDEAL =
            new Conditions(
                    /* isSecure= */ false,
                    /* milliCores= */ 0,
                    /* diskWritesPerSecond= */ 0,
                    Duration.ZERO);

    /** Linux accepts no quota below 1 ms per period, and the period is 100 ms. */
    private static final int MILLI_CORES_MIN = 10;

    /** Matches cores, as in 0.5 (group 1), or thousandths of a core, as in 500m (group 2). */
    private static final Pattern CORES =
            Pattern.compile("(\\d{1,4}(?:\\.\\d{1,3})?|\\.\\d{1,3})|(\\d{1,7})m");

    /**
     * The flags of a command that lets the user choose the conditions. {@code isTlsDefault} is the
     * default of {@code --tls}.
     */
    public static Flag[] flags(boolean isTlsDefault) {
        return new Flag[] {
            Flag.bool("tls", isTlsDefault, "Use mutual TLS for clients and peers"),
            Flag.text(
                    "cpu-limit",
                    "",
                    "Limit each member to this many cores, as a container does: 0.5 or 500m. Needs root"),
            Flag.count(
                    "disk-writes",
                    0,
                    "Limit each member to this many disk writes per second; 0 for no limit. Needs root"),
            Flag.duration(
                    "round-trip", "0s", "Add this time to each round trip between two members")
        };
    }

    public static Conditions of(ParsedFlags flags) throws CommandFailure {
        Duration roundTrip = Duration.ofNanos(flags.nanos("round-trip"));
        if (roundTrip.isNegative()) {
            throw new CommandFailure("--round-trip must not be negative");
        }
        return new Conditions(
                flags.isOn("tls"),
                milliCores(flags.text("cpu-limit")),
                flags.count("disk-writes", /* min= */ 0),
                roundTrip);
    }

    static int milliCores(String text) throws CommandFailure {
        if (text.isEmpty()) {
            return 0;
        }
        Matcher number = CORES.matcher(text.strip());
        if (number.matches()) {
            int milliCores =
                    number.group(1) == null
                            ? Integer.parseInt(number.group(2))
                            : new BigDecimal(number.group(1)).movePointRight(3).intValue();
            if (milliCores >= MILLI_CORES_MIN) {
                return milliCores;
            }
        }
        throw new CommandFailure(
                "--cpu-limit takes a number of cores from 0.01 on, such as 0.5 or 500m, not \""
                        + text
                        + "\"");
    }

    /**
     * Describes what differs from {@link #IDEAL}, for the title of a table. Each part starts with a
     * comma.
     */
    public String titleSuffix() {
        return (isSecure ? ", TLS" : "")
                + (milliCores == 0
                        ? ""
                        : ", " + decimal(milliCores, /* places= */ 3) + " cores each")
                + (diskWritesPerSecond == 0
                        ? ""
                        : ", " + diskWritesPerSecond + " disk writes/s each")
                + (roundTrip.isZero()
                        ? ""
                        : ", " + decimal(roundTrip.toNanos(), /* places= */ 6) + " ms apart");
    }

    /** Formats {@code units} with the decimal point moved to the left by {@code places} digits. */
    private static String decimal(long units, int places) {
        return BigDecimal.valueOf(units, places).stripTrailingZeros().toPlainString();
    }
}
