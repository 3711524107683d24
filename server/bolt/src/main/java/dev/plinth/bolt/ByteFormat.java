package dev.plinth.bolt;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoText;
import dev.plinth.pagestore.format.KeyText;
import dev.plinth.text.RawText;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Locale;

/**
 * Formats keys and values for the output of {@code plinth bolt}, and parses keys on its command
 * line. The names of the formats and the error texts are bbolt's.
 */
final class ByteFormat {
    static final String NAMES = "auto|ascii-encoded|hex|bytes|redacted";

    private ByteFormat() {}

    /**
     * Formats bytes for the output.
     *
     * @param formatName name of the format; {@code auto} prints text if all characters are
     *     printable, and otherwise hexadecimal digits
     */
    static byte[] format(byte[] bytes, String formatName) throws CommandFailure {
        return switch (formatName) {
            case "auto" -> KeyText.printableOrHex(bytes).getBytes(StandardCharsets.UTF_8);
            case "ascii-encoded" -> GoText.quote(bytes).getBytes(StandardCharsets.UTF_8);
            case "hex" -> HexFormat.of().formatHex(bytes).getBytes(StandardCharsets.UTF_8);
            case "bytes" -> bytes;
            case "redacted" -> redacted(bytes).getBytes(StandardCharsets.UTF_8);
            default -> throw new CommandFailure("formatBytes: unsupported format: " + formatName);
        };
    }

    private static String redacted(byte[] bytes) {
        try {
            byte[] digest = MessageDigest.getInstance("SHA-256").digest(bytes);
            return "<redacted len:"
                    + bytes.length
                    + " sha256:"
                    + HexFormat.of().formatHex(digest)
                    + ">";
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    static void printLine(PrintStream out, byte[] bytes, String formatName) throws CommandFailure {
        out.writeBytes(format(bytes, formatName));
        out.write('\n');
    }

    /** Parses a key on the command line, which has the named format. */
    static byte[] parse(String text, String formatName) throws CommandFailure {
        return switch (formatName) {
            case "ascii-encoded" -> RawText.encode(text);
            case "hex" -> parseHex(text);
            default -> throw new CommandFailure("parseBytes: unsupported format: " + formatName);
        };
    }

    private static byte[] parseHex(String text) throws CommandFailure {
        byte[] digits = text.getBytes(StandardCharsets.UTF_8);
        for (byte digit : digits) {
            if (Character.digit(digit, 16) < 0) {
                throw new CommandFailure(
                        String.format(
                                Locale.ROOT,
                                "encoding/hex: invalid byte: U+%04X %s",
                                digit & 0xFF,
                                quotedRune(digit & 0xFF)));
            }
        }
        if (digits.length % 2 != 0) {
            throw new CommandFailure("encoding/hex: odd length hex string");
        }
        return HexFormat.of().parseHex(text);
    }

    /** Quotes a character in single quotes, like {@code %q} in Go. */
    private static String quotedRune(int rune) {
        String quoted = GoText.quote(Character.toString(rune));
        String inner = quoted.substring(1, quoted.length() - 1);
        return switch (inner) {
            case "\\\"" -> "'\"'";
            case "'" -> "'\\''";
            default -> "'" + inner + "'";
        };
    }
}
