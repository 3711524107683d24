package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoText;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.surgery.FileCopy;
import dev.plinth.pagestore.surgery.Surgery;
import dev.plinth.pagestore.surgery.SurgeryException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * The base class of the {@code plinth bolt surgery} commands that repair a database. Each copies
 * the file to {@code --output}, and changes only the copy.
 */
abstract class SurgeryCommand extends BoltCommand {
    // The odd help text is bbolt's.
    private static final Flag OUTPUT =
            Flag.text("output", /* defaultValue= */ "", "path to the filePath db file").required();

    SurgeryCommand(BoltContext context, Command description) {
        super(context, description.arguments(ArgumentCount.exactly(1)).flags(OUTPUT));
    }

    @FunctionalInterface
    interface Operation {
        void run() throws CommandFailure;
    }

    final void requireOutput() throws CommandFailure {
        if (flags().text("output").isEmpty()) {
            throw new CommandFailure(
                    "output database path wasn't given, specify output database file path with"
                            + " --output option");
        }
    }

    final Path outputPath() {
        return path(flags().text("output"));
    }

    final Surgery surgeryOnOutput() {
        return new Surgery(disk(), outputPath());
    }

    /**
     * Copies the source to the output file, which must not exist.
     *
     * @param errorPrefix begins the error message
     */
    final void copyToOutput(String errorPrefix) throws CommandFailure {
        Path source = source();
        try {
            if (disk().exists(outputPath())) {
                throw new CommandFailure(
                        errorPrefix
                                + " copy file failed: output file "
                                + GoText.quote(flags().text("output"))
                                + " already exists");
            }
            FileCopy.make(disk(), source, outputPath());
            // The copy has no checksums, so this is the last chance to report damaged pages.
            warnOfDamage(_ -> true);
        } catch (IOException | SurgeryException | DatabaseException e) {
            throw new CommandFailure(errorPrefix + " copy file failed: " + e.getMessage());
        }
    }

    /** Runs an operation and adds the prefix to its error message. */
    static void runWithErrorPrefix(String prefix, Operation operation) throws CommandFailure {
        try {
            operation.run();
        } catch (SurgeryException e) {
            throw new CommandFailure(prefix + e.getMessage());
        } catch (DatabaseException.Corrupted e) {
            throw new CommandFailure(prefix + e.reason(), List.of("  " + e.getMessage()));
        } catch (DatabaseException e) {
            throw new CommandFailure(prefix + e.getMessage());
        }
    }

    final void adviseAbandoningFreelist() {
        out().println("Please consider executing `./bbolt surgery freelist abandon ...`");
    }

    final void warnOfLostPages() {
        out().println(
                        "WARNING: The clearing has abandoned some pages that are not yet referenced"
                                + " from free list.");
        adviseAbandoningFreelist();
    }
}
