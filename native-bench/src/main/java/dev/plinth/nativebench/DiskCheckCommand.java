package dev.plinth.nativebench;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.IoAction;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.nativebench.report.StorageText;
import dev.plinth.walio.check.LinuxSystemView;
import dev.plinth.walio.check.StorageInspector;
import dev.plinth.walio.check.StorageReport;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** {@code plinth disk check}: reports problems of the storage. */
final class DiskCheckCommand {
    private static final int EXIT_ERROR_FOUND = 1;
    private static final int EXIT_IO_ERROR = 6;

    private DiskCheckCommand() {}

    static Command command(Console console) {
        return new Command(
                        "check [PATH]", "Describes the storage below a directory and its problems")
                .describe(
                        """
                        Describes the storage below a directory and reports its problems.

                        File system, mount options, ext4's features, the kernel's known bugs, the device's write
                        cache, free space: each finding with its consequence and a remedy. The server runs the same
                        check at start. The command measures nothing. It writes one small file if only a sync can
                        show whether ext4's fast commit is on; root can read that from the super block.

                        PATH is the directory or file to check. Default: the working directory.

                        Levels: an ERROR can lose acknowledged writes, and a server with --strict-storage does not
                        start; a WARNING puts availability or speed at risk; an INFO is good to know.

                        Exit codes:
                          0  no finding of level error
                          1  at least one finding of level error
                          2  wrong usage
                          6  the directory could not be checked\
                        """)
                .flags(DiskReportFormat.FLAG)
                .arguments(new ArgumentCount(0, 1))
                .does(
                        IoAction.withErrorReporting(
                                "plinth disk check",
                                EXIT_IO_ERROR,
                                console,
                                flags -> check(console, flags)));
    }

    private static void check(Console console, ParsedFlags flags)
            throws IOException, ToolFailure, CommandFailure {
        DiskReportFormat format = DiskReportFormat.of(flags);
        Path path = Path.of(flags.arguments().isEmpty() ? "." : flags.arguments().getFirst());
        if (!Files.exists(path)) {
            throw new IOException(
                    path
                            + " does not exist; to check its future location, name the parent directory");
        }
        StorageReport report =
                new StorageInspector(new LinuxSystemView(new LinuxDisk())).inspect(path);
        switch (format) {
            case TEXT -> console.print(StorageText.text(report));
            case JSON -> console.println(StorageText.json(report));
        }
        // A strict server refuses the storage if any finding has the level ERROR.
        if (report.isRefusedWhenStrict()) {
            throw ToolFailure.silent(EXIT_ERROR_FOUND);
        }
    }
}
