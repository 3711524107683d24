package dev.plinth.pagestore.check;

import dev.plinth.pagestore.format.KeyText;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Passes the findings of a consistency check to its caller. It also tracks the path from the root
 * page to the current page, for the texts of the findings.
 */
final class CheckReport {
    private final Consumer<Finding> findings;
    private final boolean printableKeys;
    private final List<Long> path = new ArrayList<>();

    CheckReport(Consumer<Finding> findings, boolean printableKeys) {
        this.findings = findings;
        this.printableKeys = printableKeys;
    }

    void enter(long page) {
        path.add(page);
    }

    void leave() {
        path.removeLast();
    }

    boolean isOnPath(long page) {
        return path.contains(page);
    }

    int depth() {
        return path.size();
    }

    void add(Finding.Kind kind, long page, String text) {
        findings.accept(new Finding(kind, page, text));
    }

    /** The current path in bbolt's format, such as {@code [3 7 12]}. */
    String formatPath() {
        StringBuilder text = new StringBuilder("[");
        for (long page : path) {
            text.append(text.length() > 1 ? " " : "").append(page);
        }
        return text.append(']').toString();
    }

    /** Formats a key for a finding. Null becomes the empty text. */
    String formatKey(byte @Nullable [] key) {
        if (key == null) {
            return "";
        }
        return printableKeys ? KeyText.printableOrHex(key) : HexFormat.of().formatHex(key);
    }
}
