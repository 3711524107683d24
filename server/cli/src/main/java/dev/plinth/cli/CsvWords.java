package dev.plinth.cli;

import java.util.ArrayList;
import java.util.List;

/**
 * Splits the value of a list flag like Go's flag library pflag, which reads it as one record of
 * CSV. A quoted part may contain commas, and two quotes in it stand for one. Quotes can come from
 * {@code docker --env-file}, for example, which does not remove them from a value.
 */
final class CsvWords {
    private static final char QUOTE = '"';

    private final String text;
    private final List<String> words = new ArrayList<>();
    private int at;

    private CsvWords(String text) {
        this.text = text;
    }

    /**
     * Splits a list.
     *
     * @throws IllegalArgumentException if a quote is at a wrong place, with Go's message
     */
    static List<String> parse(String text) {
        CsvWords list = new CsvWords(text);
        do {
            list.words.add(list.isAt(QUOTE) ? list.readQuoted() : list.readUnquoted());
        } while (list.skipComma());
        return list.words;
    }

    private boolean isAt(char wanted) {
        return at < text.length() && text.charAt(at) == wanted;
    }

    private boolean skipComma() {
        boolean isComma = isAt(',');
        at += isComma ? 1 : 0;
        return isComma;
    }

    /** Whether the record ends here. As in pflag, what follows a line break is ignored. */
    private boolean isEnd() {
        return at == text.length() || isAt('\n');
    }

    private String readUnquoted() {
        int start = at;
        while (!isEnd() && !isAt(',')) {
            if (isAt(QUOTE)) {
                throw parseError(at, "bare \" in non-quoted-field");
            }
            at++;
        }
        return text.substring(start, at);
    }

    private String readQuoted() {
        StringBuilder word = new StringBuilder();
        at++;
        while (at < text.length()) {
            char next = text.charAt(at++);
            if (next != QUOTE) {
                word.append(next);
            } else if (isAt(QUOTE)) {
                word.append(QUOTE);
                at++;
            } else if (isEnd() || isAt(',')) {
                return word.toString();
            } else {
                throw parseError(at - 1, "extraneous or missing \" in quoted-field");
            }
        }
        throw parseError(at, "extraneous or missing \" in quoted-field");
    }

    private static IllegalArgumentException parseError(int at, String what) {
        return new IllegalArgumentException(
                "parse error on line 1, column " + (at + 1) + ": " + what);
    }
}
