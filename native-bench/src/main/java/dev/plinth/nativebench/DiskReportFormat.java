package dev.plinth.nativebench;

import dev.plinth.tools.cli.CommandFailure;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;

/** The format of results on the standard output. */
enum DiskReportFormat {
    TEXT("text"),
    JSON("json");

    static final Flag FLAG = Flag.text("write-out", "text", "text or json").withShorthand("w");

    private final String word;

    DiskReportFormat(String word) {
        this.word = word;
    }

    static DiskReportFormat of(ParsedFlags flags) throws CommandFailure {
        return flags.choice(FLAG.name(), values(), format -> format.word);
    }
}
