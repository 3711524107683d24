package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.text.BoundedInput;
import dev.plinth.text.RawText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/**
 * Creates requests from the arguments and flags of {@code get}, {@code put} and {@code del}.
 * Transactions use the same syntax.
 */
final class KeyFlags {
    static final Flag[] GET = {
        Flag.text("consistency", "l", "Linearizable(l) or Serializable(s)"),
        Flag.text("order", "", "Order of results; ASCEND or DESCEND (ASCEND by default)"),
        Flag.text("sort-by", "", "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION"),
        Flag.number("limit", 0, "Maximum number of results"),
        Flag.bool("prefix", "Get keys with matching prefix"),
        Flag.bool(
                "from-key",
                "Get keys that are greater than or equal to the given key using byte compare"),
        Flag.number("rev", 0, "Specify the kv revision"),
        Flag.bool("keys-only", "Get only the keys"),
        Flag.bool("count-only", "Get only the count"),
        Flag.bool("print-value-only", "Only write values when using the \"simple\" output format"),
        Flag.number("min-create-rev", 0, "Minimum create revision"),
        Flag.number("max-create-rev", 0, "Maximum create revision"),
        Flag.number("min-mod-rev", 0, "Minimum modification revision"),
        Flag.number("max-mod-rev", 0, "Maximum modification revision"),
        Flag.bool("stream", "Get the result in parts and put them together here"),
        Flag.text("decode", "", "k8s: show values as JSON that Kubernetes has stored")
    };
    static final Flag[] PUT = {
        Flag.text("lease", "0", "lease ID (in hexadecimal) to attach to the key"),
        Flag.bool("prev-kv", "return the previous key-value pair before modification"),
        Flag.bool("ignore-value", "updates the key using its current value"),
        Flag.bool("ignore-lease", "updates the key using its current lease")
    };
    static final Flag[] DEL = {
        Flag.bool("prefix", "delete keys with matching prefix"),
        Flag.bool("prev-kv", "return deleted key-value pairs"),
        Flag.bool(
                "from-key",
                "delete keys that are greater than or equal to the given key using byte compare"),
        Flag.bool("range", "delete range of keys without delay")
    };

    private static final long RANGE_DELETE_DELAY_SECONDS = 2;
    private static final String PREFIX_AND_FROM_KEY =
            "`--prefix` and `--from-key` cannot be set at the same time, choose one";
    private static final String TOO_MANY_ARGUMENTS =
            "too many arguments, only accept one argument when `--prefix` or `--from-key` is set";

    private KeyFlags() {}

    static ByteString bytes(String word) {
        return ByteString.copyFrom(RawText.encode(word));
    }

    /**
     * A range of keys.
     *
     * @param end the first key after the range; empty for a single key, and one zero byte for all
     *     keys from {@code key} on
     */
    record Range(ByteString key, ByteString end) {
        /**
         * Creates a range from an argument and the flags {@code --prefix} and {@code --from-key}.
         * With one of these, an empty key means all keys.
         */
        static Range of(String word, boolean isPrefix, boolean isFromKey) {
            if (!isPrefix && !isFromKey) {
                return new Range(bytes(word), ByteString.EMPTY);
            }
            if (word.isEmpty()) {
                return new Range(KeyBytes.ZERO, KeyBytes.ZERO);
            }
            ByteString key = bytes(word);
            return new Range(key, isFromKey ? KeyBytes.ZERO : KeyBytes.prefixEnd(key));
        }
    }

    private static Range range(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        boolean isPrefix = flags.isOn("prefix");
        boolean isFromKey = flags.isOn("from-key");
        if (words.size() > 1) {
            if (isPrefix || isFromKey) {
                throw ToolFailure.badArguments(TOO_MANY_ARGUMENTS);
            }
            return new Range(bytes(words.get(0)), bytes(words.get(1)));
        }
        return Range.of(words.getFirst(), isPrefix, isFromKey);
    }

    /**
     * Warns if get or put has more than two arguments. Like etcdctl, they ignore the others, which
     * are often the rest of a value without quotes.
     */
    static void warnOfExtraArguments(ParsedFlags flags, Console console) {
        List<String> words = flags.arguments();
        if (words.size() > 2 && !flags.command().name().equals("del")) {
            console.error(
                    "Warning: %s takes two arguments and ignores %s; put quotes around text with spaces"
                            .formatted(
                                    flags.command().name(),
                                    GoText.quote(
                                            RawText.encode(
                                                    String.join(
                                                            " ",
                                                            words.subList(2, words.size()))))));
        }
    }

    // ---------------------------------------------------------------- get

    static RangeRequest rangeRequest(ParsedFlags flags) throws ToolFailure {
        if (flags.arguments().isEmpty()) {
            throw ToolFailure.badArguments(
                    "get command needs one argument as key and an optional argument as range_end");
        }
        if (flags.isOn("prefix") && flags.isOn("from-key")) {
            throw ToolFailure.badArguments(PREFIX_AND_FROM_KEY);
        }
        if (flags.isOn("keys-only") && flags.isOn("count-only")) {
            throw ToolFailure.badArguments(
                    "`--keys-only` and `--count-only` cannot be set at the same time, choose one");
        }
        RangeRequest.Builder request =
                RangeRequest.newBuilder().setSerializable(isSerializable(flags));
        Range range = range(flags);
        RangeRequest.SortOrder order = parseSortOrder(flags.text("order"));
        RangeRequest.SortTarget target = parseSortTarget(flags.text("sort-by"));
        // Keys come in this order anyway.
        boolean isDefaultOrder =
                target == RangeRequest.SortTarget.KEY && order == RangeRequest.SortOrder.ASCEND;
        return request.setKey(range.key())
                .setRangeEnd(range.end())
                .setLimit(flags.number("limit"))
                .setRevision(Math.max(0, flags.number("rev")))
                .setSortOrder(isDefaultOrder ? RangeRequest.SortOrder.NONE : order)
                .setSortTarget(target)
                .setKeysOnly(flags.isOn("keys-only"))
                .setCountOnly(flags.isOn("count-only"))
                .setMinCreateRevision(checkedMinRevision(flags, "create", "Create"))
                .setMaxCreateRevision(flags.number("max-create-rev"))
                .setMinModRevision(checkedMinRevision(flags, "mod", "Mod"))
                .setMaxModRevision(flags.number("max-mod-rev"))
                .build();
    }

    static boolean isSerializable(ParsedFlags flags) throws ToolFailure {
        return switch (flags.text("consistency")) {
            case "s" -> true;
            case "l" -> false;
            default -> throw unknownConsistency(flags.text("consistency"));
        };
    }

    static ToolFailure unknownConsistency(String value) {
        return new ToolFailure(
                ToolFailure.BAD_FEATURE, "unknown consistency flag " + GoText.quote(value));
    }

    private static RangeRequest.SortOrder parseSortOrder(String text) throws ToolFailure {
        String upper = text.toUpperCase(Locale.ROOT);
        return switch (upper) {
            case "" -> RangeRequest.SortOrder.NONE;
            case "ASCEND" -> RangeRequest.SortOrder.ASCEND;
            case "DESCEND" -> RangeRequest.SortOrder.DESCEND;
            default -> throw new ToolFailure(ToolFailure.BAD_FEATURE, "bad sort order " + text);
        };
    }

    private static RangeRequest.SortTarget parseSortTarget(String text) throws ToolFailure {
        return switch (text.toUpperCase(Locale.ROOT)) {
            case "", "KEY" -> RangeRequest.SortTarget.KEY;
            case "CREATE" -> RangeRequest.SortTarget.CREATE;
            case "MODIFY" -> RangeRequest.SortTarget.MOD;
            case "VALUE" -> RangeRequest.SortTarget.VALUE;
            case "VERSION" -> RangeRequest.SortTarget.VERSION;
            default -> throw new ToolFailure(ToolFailure.BAD_FEATURE, "bad sort target " + text);
        };
    }

    /**
     * Returns the value of {@code --min-KIND-rev}. Fails if {@code --max-KIND-rev} is lower.
     *
     * @param kind "create" or "mod", as in the names of the flags
     * @param capitalizedKind the same word as the error message spells it
     */
    private static long checkedMinRevision(ParsedFlags flags, String kind, String capitalizedKind)
            throws ToolFailure {
        long min = flags.number("min-" + kind + "-rev");
        long max = flags.number("max-" + kind + "-rev");
        if (min > 0 && max > 0 && min > max) {
            throw new ToolFailure(
                    ToolFailure.BAD_FEATURE,
                    String.format(
                            Locale.ROOT,
                            "getMin%sRev(=%d) > getMax%sRev(=%d)",
                            capitalizedKind,
                            min,
                            capitalizedKind,
                            max));
        }
        return min;
    }

    // ---------------------------------------------------------------- put

    static PutRequest putRequest(ParsedFlags flags, InputStream in) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.isEmpty()) {
            throw noValue();
        }
        boolean ignoresValue = flags.isOn("ignore-value");
        if (ignoresValue && words.size() > 1) {
            throw ToolFailure.badArguments(
                    "put command needs only 1 argument when 'ignore-value' is set");
        }
        ByteString value = ignoresValue ? ByteString.EMPTY : readValue(words, in);
        return PutRequest.newBuilder()
                .setKey(bytes(words.getFirst()))
                .setValue(value)
                .setLease(
                        Numbers.parseLeaseId(
                                flags.text("lease"), "bad lease ID (%s), expecting ID in Hex"))
                .setPrevKv(flags.isOn("prev-kv"))
                .setIgnoreValue(ignoresValue)
                .setIgnoreLease(flags.isOn("ignore-lease"))
                .build();
    }

    private static ByteString readValue(List<String> words, InputStream in) throws ToolFailure {
        if (words.size() > 1) {
            return bytes(words.get(1));
        }
        try {
            byte[] value =
                    BoundedInput.read(
                            in, "standard input", BoundedInput.valueBytesMax(), "a value");
            if (value.length > 0) {
                return UnsafeByteOperations.unsafeWrap(value);
            }
        } catch (FileSystemException tooLarge) {
            throw ToolFailure.badArguments(String.valueOf(tooLarge.getMessage()));
        } catch (IOException _) {
            // Treat unreadable input like empty input.
        }
        throw noValue();
    }

    private static ToolFailure noValue() {
        return ToolFailure.badArguments(
                "put command needs 1 argument and input from stdin or 2 arguments");
    }

    // ---------------------------------------------------------------- del

    static DeleteRangeRequest deleteRequest(ParsedFlags flags, Console console) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.isEmpty() || words.size() > 2) {
            throw ToolFailure.badArguments(
                    "del command needs one argument as key and an optional argument as range_end");
        }
        if (flags.isOn("prefix") && flags.isOn("from-key")) {
            throw ToolFailure.badArguments(PREFIX_AND_FROM_KEY);
        }
        Range range = range(flags);
        if (words.size() == 2 && !flags.isOn("range")) {
            console.error(
                    "Warning: Keys between %s and %s will be deleted. Please interrupt the"
                                    .formatted(
                                            GoText.quote(RawText.encode(words.get(0))),
                                            GoText.quote(RawText.encode(words.get(1))))
                            + " command within next 2 seconds to cancel. You can provide `--range`"
                            + " flag to avoid the delay.");
            delayRangeDelete();
        }
        return DeleteRangeRequest.newBuilder()
                .setKey(range.key())
                .setRangeEnd(range.end())
                .setPrevKv(flags.isOn("prev-kv"))
                .build();
    }

    /** Waits a moment, in which the user may still interrupt the command. */
    private static void delayRangeDelete() throws ToolFailure {
        try {
            TimeUnit.SECONDS.sleep(RANGE_DELETE_DELAY_SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ToolFailure.error("interrupted");
        }
    }
}
