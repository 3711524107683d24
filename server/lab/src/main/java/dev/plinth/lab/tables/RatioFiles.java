package dev.plinth.lab.tables;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The flags that record the {@link Ratios} of a comparison, or check them against earlier ones. */
public final class RatioFiles {
    public static final Flag RECORD =
            Flag.text(
                    "record",
                    "",
                    "Also write the ratio of the last peer to the first one to this file");
    public static final Flag AGAINST =
            Flag.text(
                    "against",
                    "",
                    "File with the ratios of an earlier comparison, written by --record. Lists"
                            + " what is worse now by more than a quarter, and then exits with 1");

    private final @Nullable Path record;
    private final @Nullable Path against;

    public RatioFiles(ParsedFlags flags) throws CommandFailure {
        record = flags.path(RECORD.name());
        against = flags.path(AGAINST.name());
        if (against != null && !Files.isReadable(against)) {
            throw new CommandFailure("--against: cannot read " + against);
        }
    }

    /**
     * Writes the ratios to the file of {@code --record}, and compares them with the file of {@code
     * --against}, if these flags are given.
     *
     * @throws ToolFailure if a ratio has become worse
     */
    public void process(Ratios ratios, Consumer<String> output) throws IOException, ToolFailure {
        if (record != null) {
            ratios.write(record);
        }
        if (against != null) {
            List<String> worse = ratios.worseThan(against);
            output.accept(
                    worse.isEmpty() ? "nothing is worse than before" : String.join("\n", worse));
            if (!worse.isEmpty()) {
                throw ToolFailure.silent(ToolFailure.ERROR);
            }
        }
    }
}
