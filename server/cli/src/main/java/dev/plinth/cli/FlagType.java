package dev.plinth.cli;

import dev.plinth.text.GoBoolean;
import dev.plinth.text.GoDuration;

/**
 * The type of a flag's value, with the name that Go's flag library pflag gives it in help texts.
 */
public enum FlagType {
    /** Any text. */
    STRING("string"),
    /** On or off. Needs no value. */
    BOOL(""),
    /** A signed number of 64 bits. */
    INT("int"),
    /**
     * A signed number of 64 bits. It behaves like {@link #INT}, and exists because pflag has both
     * types.
     */
    INT64("int"),
    /** An unsigned number of 64 bits. */
    UINT64("uint"),
    /** An unsigned number of 32 bits. */
    UINT32("uint32"),
    /** A floating point number. */
    FLOAT("float"),
    /** A duration with a unit, such as {@code 1.5s}. */
    DURATION("duration"),
    /** A duration for a flag that etcd's tools do not have. A space may precede the unit. */
    OWN_DURATION("duration"),
    /** Texts, separated by commas. The flag may be repeated. */
    STRINGS("strings"),
    /** A decimal number, without the prefixes for other bases that {@link #INT} accepts. */
    COUNT("int"),
    /** Decimal numbers, separated by commas. The flag may be repeated. */
    COUNTS("ints"),
    /** Any text, which may contain commas. The flag may be repeated. */
    STRING_ARRAY("stringArray");

    private final String label;

    FlagType(String label) {
        this.label = label;
    }

    /** What help texts call the value; empty for {@link #BOOL}. */
    String label() {
        return label;
    }

    /** Checks a value. Returns Go's error message, or an empty text if the value is valid. */
    String validationError(String value) {
        try {
            switch (this) {
                case STRING, STRING_ARRAY -> {}
                case STRINGS -> CsvWords.parse(value);
                case COUNT -> GoNumbers.parseInt(value, /* base= */ 10);
                case COUNTS -> {
                    for (String word : CsvWords.parse(value)) {
                        GoNumbers.parseInt(word.strip(), /* base= */ 10);
                    }
                }
                case BOOL -> parseBool(value);
                case INT, INT64 -> GoNumbers.parseInt(value);
                case UINT64 -> GoNumbers.parseUint(value);
                case UINT32 -> GoNumbers.parseUint32(value);
                case FLOAT -> GoNumbers.parseFloat(value);
                case DURATION -> GoDuration.parseNanos(value);
                case OWN_DURATION -> GoDuration.parseNanos(GoDuration.withoutSpaces(value));
            }
            return "";
        } catch (CommandFailure | IllegalArgumentException e) {
            return String.valueOf(e.getMessage());
        }
    }

    static boolean parseBool(String value) {
        Boolean parsed = GoBoolean.parse(value);
        if (parsed == null) {
            throw new IllegalArgumentException(
                    "strconv.ParseBool: parsing " + GoText.quote(value) + ": invalid syntax");
        }
        return parsed;
    }
}
