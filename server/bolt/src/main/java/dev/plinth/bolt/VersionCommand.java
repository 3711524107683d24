package dev.plinth.bolt;

import dev.plinth.cli.Command;

/**
 * {@code plinth bolt version}: prints the version of bbolt that this tool imitates, and that of
 * Java.
 */
final class VersionCommand extends BoltCommand {
    /** The version of bbolt whose commands, output and file format this tool has. */
    private static final String REFERENCE_VERSION = "1.5.0";

    VersionCommand(BoltContext context) {
        super(context, new Command("version", "print the current version of bbolt"));
    }

    @Override
    void execute() {
        out().println("bbolt Version: " + REFERENCE_VERSION);
        out().println("Java Version: " + Runtime.version());
        String architecture = System.getProperty("os.arch");
        out().println("Java OS/Arch: linux/" + architecture);
    }
}
