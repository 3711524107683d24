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

/**
 * Implements {@code --record} and {@code --against}. They save the {@link Ratios} between the
 * results of two compared servers (<em>peers</em>), or check them against saved ones.
 */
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

    private final @Nullable Path outputFile;
    private final @Nullable Path baselineFile;

    public RatioFiles(ParsedFlags flags) throws CommandFailure {
        outputFile = flags.path(RECORD.name());
        baselineFile = flags.path(AGAINST.name());
        if (baselineFile != null && !Files.isReadable(baselineFile)) {
            throw new CommandFailure("--against: cannot read " + baselineFile);
        }
    }

    /**
     * Writes the ratios to the file of {@code --record}, and compares them with the file of {@code
     * --against}, if these flags are given.
     *
     * @throws ToolFailure if a ratio has become worse
     */
    public void recordAndCompare(Ratios ratios, Consumer<String> output)
            throws IOException, ToolFailure {
        // Both flags may name the same file, so it must be read first.
        try {
            if (baselineFile != null) {
                ratios.missingIn(baselineFile).forEach(output);
                report(ratios.worseThan(baselineFile), output);
            }
        } finally {
            if (outputFile != null) {
                ratios.write(outputFile);
            }
        }
    }

    private static void report(List<String> worse, Consumer<String> output) throws ToolFailure {
        output.accept(worse.isEmpty() ? "nothing is worse than before" : String.join("\n", worse));
        if (!worse.isEmpty()) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }
}
