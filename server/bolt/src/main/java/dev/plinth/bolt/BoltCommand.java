package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoNumbers;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ToolCommand;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.inspect.InspectedFile;
import dev.plinth.pagestore.inspect.SavedChecksums;
import dev.plinth.pagestore.surgery.MetaPage;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.FileStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * The base class of the commands of {@code plinth bolt}. It resolves their paths, opens the
 * database file, and converts the page store's errors to bbolt's messages.
 */
abstract class BoltCommand extends ToolCommand {

    private final BoltContext context;

    BoltCommand(BoltContext context, Command description) {
        super(description);
        this.context = context;
    }

    /** Does the work. An error of the page store becomes the command's error. */
    abstract void execute() throws CommandFailure;

    @Override
    protected final void run() throws CommandFailure {
        try {
            execute();
        } catch (CommandFailure e) {
            String message = String.valueOf(e.getMessage());
            // bbolt's message "EOF" says too little, so it gets an explanation.
            if (!message.endsWith("EOF")) {
                throw e;
            }
            List<String> details = new ArrayList<>(e.details());
            details.add("  " + argument(0) + ": the file is too short for this page");
            throw new CommandFailure(message, details);
        } catch (DatabaseException e) {
            throw failure(e);
        } catch (InternalError e) {
            // The JVM throws this if a page of the memory-mapped file cannot be read: the device
            // failed, or the file was truncated.
            throw new CommandFailure(
                    argument(0) + ": a page cannot be read through the mapping: " + e.getMessage());
        }
    }

    final BoltContext context() {
        return context;
    }

    final Disk disk() {
        return context.disk();
    }

    final PrintStream out() {
        return context.out();
    }

    final Path path(String name) {
        return context.directory().resolve(name);
    }

    /** The path in the first argument. The file must exist. */
    final Path source() throws CommandFailure {
        String name = argument(0);
        try {
            Path path = path(name);
            if (!disk().exists(path)) {
                throw new CommandFailure(
                        "source database file " + GoText.quote(name) + " doesn't exist");
            }
            return path;
        } catch (IOException e) {
            throw new CommandFailure(
                    "failed to open source database file "
                            + GoText.quote(name)
                            + ": "
                            + e.getMessage());
        }
    }

    /** The page ids that follow the first argument. Ignores empty arguments. */
    final List<Long> pageIds() throws CommandFailure {
        List<Long> ids = new ArrayList<>();
        for (String word : arguments().subList(1, arguments().size())) {
            if (!word.isEmpty()) {
                ids.add(GoNumbers.parseDecimalUint(word));
            }
        }
        return ids;
    }

    /** Fails if the output is the file in the first argument, perhaps under another name. */
    final void requireDifferentFromSource(Path output) throws CommandFailure {
        Path source = source();
        try {
            if (!disk().exists(output)) {
                return;
            }
            FileStatus from = disk().status(source);
            FileStatus to = disk().status(output);
            if (from.inode() == to.inode()
                    && from.deviceMajor() == to.deviceMajor()
                    && from.deviceMinor() == to.deviceMinor()) {
                throw new CommandFailure("the output is the database file itself");
            }
        } catch (IOException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        }
    }

    /** Opens the file in the first argument, and fails if its list of free pages is damaged. */
    final InspectedFile openWithFreePages() throws CommandFailure {
        InspectedFile file = openForInspection();
        try {
            file.loadFreePages();
            return file;
        } catch (RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /**
     * Prints a warning for each wanted page whose checksum is wrong. This is for commands that show
     * or copy a page even if it is damaged.
     */
    final void warnOfDamage(LongPredicate isWanted) throws CommandFailure {
        for (String warning :
                SavedChecksums.warnings(disk(), source(), context.clock(), isWanted)) {
            context.err().println("WARNING: " + warning);
        }
    }

    /** Opens the file in the first argument for inspection. */
    final InspectedFile openForInspection() throws CommandFailure {
        return InspectedFile.open(disk(), source(), context.lockWait());
    }

    /**
     * Converts an error of the page store. An error that also exists in bbolt gets bbolt's words,
     * which name neither the file nor the page.
     */
    private CommandFailure failure(DatabaseException e) {
        return switch (e) {
            case DatabaseException.Invalid _,
                    DatabaseException.VersionMismatch _,
                    DatabaseException.ChecksumMismatch _ ->
                    new CommandFailure(e.reason(), describeMetaPages());
            case DatabaseException.BucketNotFound _,
                    DatabaseException.BucketExists _,
                    DatabaseException.IncompatibleValue _ ->
                    new CommandFailure(e.reason());
            default -> new CommandFailure(explainEof(String.valueOf(e.getMessage())));
        };
    }

    /** Describes each meta page, for the operator of a file that cannot be opened. */
    private List<String> describeMetaPages() {
        List<String> findings = new ArrayList<>();
        // The page size in the first meta page says where the second one begins.
        int pageSize = 0;
        for (int index = 0; index < 2; index++) {
            String place = "  " + argument(0) + ": page " + index + ": ";
            try {
                MetaPage page = MetaPage.read(disk(), path(argument(0)), index, pageSize);
                pageSize = page.fields().pageSize();
                findings.add(
                        place
                                + (page.validity() == Meta.Validity.OK
                                        ? "sound, txid "
                                                + Long.toUnsignedString(page.fields().txid())
                                        : page.validity().text() + ": " + page.finding()));
            } catch (DatabaseException e) {
                findings.add(place + explainEof(e.reason()));
            }
        }
        return findings;
    }

    /**
     * Adds an explanation to a message that only says "EOF" or "unexpected EOF", as bbolt and the
     * page store do.
     */
    static String explainEof(String message) {
        return message.endsWith("EOF") ? message + " (the file is too short)" : message;
    }
}
