package dev.plinth.tools.dump;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ToolCommand;
import dev.plinth.cli.ToolFailure;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.files.DataDirPath;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;

/**
 * The base class of the subcommands of {@code plinth dump-db}. It reports errors as a dated line on
 * the error stream, without the usage text.
 */
abstract class DumpDbCommand extends ToolCommand {
    private static final String DB_FILE_NAME = "db";
    private static final Flag TIMEOUT =
            Flag.goDuration(
                    "timeout",
                    "10s",
                    "Time to wait to obtain a file lock on db file, 0 to block indefinitely");

    private final DumpContext context;
    private final int argumentsMin;

    DumpDbCommand(DumpContext context, Command description, int argumentsMin) {
        super(description.flags(TIMEOUT));
        this.context = context;
        this.argumentsMin = argumentsMin;
    }

    /** Prints the subcommand's output. The number of arguments has been checked. */
    abstract void dump() throws CommandFailure, IOException;

    final DumpContext context() {
        return context;
    }

    @Override
    protected final void run() throws ToolFailure {
        try {
            if (arguments().size() < argumentsMin) {
                throw new CommandFailure(
                        String.format(
                                Locale.ROOT,
                                "Must provide at least %d argument%s (got [%s])",
                                argumentsMin,
                                argumentsMin == 1 ? "" : "s",
                                String.join(" ", arguments())));
            }
            dump();
        } catch (CommandFailure | DatabaseException | IOException e) {
            context.out().flush();
            context.log(String.valueOf(e.getMessage()));
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    /**
     * The database file that the first argument refers to. As in etcd's tool, an argument that ends
     * in {@code db} is the file itself, and any other one is the data directory.
     */
    final Path file() throws CommandFailure, IOException {
        String pathArgument = argument(0);
        Path path =
                pathArgument.endsWith(DB_FILE_NAME)
                        ? Path.of(pathArgument)
                        : DataDirPath.locate(Path.of(pathArgument))
                                .resolve("member", "snap", DB_FILE_NAME);
        Path file = context.directory().resolve(path);
        if (!context.disk().exists(file)) {
            throw new CommandFailure(GoText.quote(path.toString()) + " does not exist");
        }
        return file;
    }

    /** A task that reads the database in one transaction. */
    @FunctionalInterface
    interface ReadTask {
        void accept(ReadTransaction transaction) throws CommandFailure, IOException;
    }

    final void readDatabase(ReadTask task) throws CommandFailure, IOException {
        Options options = Options.defaults().withReadOnly(true).withLockWait(lockWait());
        try (Database database = Database.open(context.disk(), file(), options);
                ReadTransaction transaction = database.beginRead()) {
            task.accept(transaction);
        }
    }

    private LockWait lockWait() {
        return LockWait.upTo(flags().nanos("timeout"), context.clock());
    }
}
