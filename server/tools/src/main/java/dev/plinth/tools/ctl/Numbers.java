package dev.plinth.tools.ctl;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoNumbers;
import dev.plinth.cli.ToolFailure;

/** Parses numbers among the arguments of commands. */
final class Numbers {
    private Numbers() {}

    /**
     * Parses a lease id in hexadecimal.
     *
     * @param messageFormat the message of a failure; its {@code %s} becomes the reason
     */
    static long parseLeaseId(String text, String messageFormat) throws ToolFailure {
        try {
            return GoNumbers.parseInt(text, 16);
        } catch (CommandFailure e) {
            throw ToolFailure.badArguments(messageFormat.formatted(e.getMessage()));
        }
    }

    /**
     * Parses the lease id in a comparison of {@code ctl txn}. It is read as hexadecimal if it
     * starts with {@code 0x}, or looks like the output of {@code lease grant}: it has a letter, or
     * is padded with zeros to 16 digits. Otherwise it is decimal.
     */
    static long parseLeaseIdInCompare(String text) throws CommandFailure {
        if (text.startsWith("0x")) {
            return GoNumbers.parseInt(text);
        }
        return GoNumbers.parseInt(
                text, text.matches("\\d*[a-fA-F]\\p{XDigit}*|0\\d{15}") ? 16 : 10);
    }

    /**
     * Whether {@link #parseLeaseIdInCompare} reads an id as decimal, although {@code lease grant}
     * may have printed it. That prints 16 digits, of which the first is at most 7.
     */
    static boolean isAmbiguousLeaseId(String text) {
        return text.matches("[1-7]\\d{15}");
    }

    /** Parses a member id in hexadecimal. */
    static long parseMemberId(String text) throws ToolFailure {
        try {
            return GoNumbers.parseUint(text, 16);
        } catch (CommandFailure e) {
            throw ToolFailure.badArguments(
                    "bad member ID arg (" + e.getMessage() + "), expecting ID in Hex");
        }
    }

    /** Parses a decimal number, which may have a sign. */
    static long parseDecimal(String text) throws CommandFailure {
        return GoNumbers.parseInt(text, 10);
    }
}
