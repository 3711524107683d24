package dev.plinth.server.config;

import dev.plinth.text.GoBoolean;
import dev.plinth.text.GoDuration;
import dev.plinth.text.GoInteger;
import dev.plinth.text.JsonStrings;
import java.math.BigInteger;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The type of a flag's value. Each type checks and normalizes the value's text. The messages of the
 * exceptions are those of Go's flag package and of etcd, because operators' scripts may depend on
 * them.
 */
public sealed interface FlagSyntax {
    /**
     * Checks a value, and converts it to its canonical form.
     *
     * @return the value in canonical form
     * @throws IllegalArgumentException with the reason
     */
    String normalize(String text);

    /** Any text. */
    record Text() implements FlagSyntax {
        @Override
        public String normalize(String text) {
            return text;
        }
    }

    /** A boolean. On the command line, its value can only follow after {@code =}. */
    record Bool() implements FlagSyntax {
        @Override
        public String normalize(String text) {
            Boolean value = GoBoolean.parse(text);
            if (value == null) {
                throw new IllegalArgumentException("parse error");
            }
            return value.toString();
        }
    }

    /**
     * An integer within limits, in decimal or with the prefix {@code 0x}, {@code 0o} or {@code 0b}.
     */
    record WholeNumber(BigInteger min, BigInteger max) implements FlagSyntax {
        static final WholeNumber INT64 = signed(64);
        public static final WholeNumber UINT64 = unsigned(64);
        static final WholeNumber UINT32 = unsigned(32);

        static WholeNumber signed(int bits) {
            BigInteger limit = BigInteger.ONE.shiftLeft(bits - 1);
            return new WholeNumber(limit.negate(), limit.subtract(BigInteger.ONE));
        }

        static WholeNumber unsigned(int bits) {
            return new WholeNumber(
                    BigInteger.ZERO, BigInteger.ONE.shiftLeft(bits).subtract(BigInteger.ONE));
        }

        @Override
        public String normalize(String text) {
            // An unsigned number must have no sign, not even a plus.
            boolean hasSign = text.startsWith("-") || text.startsWith("+");
            BigInteger value = min.signum() == 0 && hasSign ? null : GoInteger.parse(text);
            if (value == null) {
                throw invalidNumber(text, "parse error");
            }
            if (value.compareTo(min) < 0 || value.compareTo(max) > 0) {
                throw invalidNumber(text, "value out of range");
            }
            return value.toString();
        }

        /**
         * Creates the error for an invalid number. etcd reads unsigned numbers of 32 bits with
         * other code, which words its errors differently.
         */
        private IllegalArgumentException invalidNumber(String text, String reason) {
            return new IllegalArgumentException(
                    equals(UINT32)
                            ? "strconv.ParseUint: parsing "
                                    + JsonStrings.quote(text)
                                    + ": "
                                    + reason.replace("parse error", "invalid syntax")
                            : reason);
        }
    }

    /** A duration with units. */
    record Duration() implements FlagSyntax {
        @Override
        public String normalize(String text) {
            try {
                return GoDuration.format(GoDuration.parseNanos(text));
            } catch (IllegalArgumentException _) {
                throw new IllegalArgumentException("parse error");
            }
        }
    }

    /** One of several fixed words. */
    record Choice(List<String> words) implements FlagSyntax {
        @Override
        public String normalize(String text) {
            if (!words.contains(text)) {
                throw new IllegalArgumentException("invalid value");
            }
            return text;
        }
    }

    /**
     * URLs separated by commas, or nothing for the default. {@link ListenUrl#parseList} sorts them,
     * like etcd.
     */
    record Urls() implements FlagSyntax {
        @Override
        public String normalize(String text) {
            if (text.isEmpty()) {
                return text;
            }
            return ListenUrl.parseList(text).stream()
                    .map(ListenUrl::text)
                    .collect(Collectors.joining(","));
        }
    }

    /**
     * Words separated by commas. Any text is accepted, like for {@link Text}; {@link
     * FlagValues#words} splits it.
     */
    record Words() implements FlagSyntax {
        @Override
        public String normalize(String text) {
            return text;
        }
    }

    /** Feature gates, {@code Name=true,…}. */
    record Gates() implements FlagSyntax {
        @Override
        public String normalize(String text) {
            FeatureGates.parse(text);
            return text;
        }
    }
}
