package dev.plinth.nativebench;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import java.util.Locale;

/** The output formats of the {@code plinth disk} commands ({@code --write-out}). */
enum DiskReportFormat {
    TEXT,
    JSON;

    static final Flag FLAG = Flag.text("write-out", "text", "text or json").withShorthand("w");

    static DiskReportFormat of(ParsedFlags flags) throws CommandFailure {
        return flags.choice(
                FLAG.name(), values(), format -> format.name().toLowerCase(Locale.ROOT));
    }
}
