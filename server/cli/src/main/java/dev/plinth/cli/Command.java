package dev.plinth.cli;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The description of a command: its names, texts, flags and subcommands, and the code that it runs.
 * Set it up completely before the first command line is parsed.
 */
public final class Command {
    /** The code of a command. */
    @FunctionalInterface
    public interface Action {
        void run(ParsedFlags flags) throws ToolFailure, CommandFailure;
    }

    private final String useLine;
    private final String shortText;

    /** The flags that only this command accepts. */
    private final List<Flag> flags = new ArrayList<>();

    /** The flags that this command and all commands below it accept. */
    private final List<Flag> inheritableFlags = new ArrayList<>();

    private final List<Command> subcommands = new ArrayList<>();
    private String longText = "";
    private String group = "";
    private String footer = "";
    private ArgumentCount argumentCount = ArgumentCount.ANY;
    private String version = "";
    private boolean isHidden;
    private boolean needsFullName;
    private boolean toolNeedsFullNames;
    private boolean hasOwnFlagsOnly;
    private boolean isStrict;
    private @Nullable Action action;
    private @Nullable Command parent;

    /**
     * Creates a command.
     *
     * @param useLine its name and arguments, as the usage shows them
     * @param shortText one line for lists of commands
     */
    public Command(String useLine, String shortText) {
        this.useLine = useLine;
        this.shortText = shortText;
    }

    /** Sets a longer text for the command's own help. */
    public Command describe(String text) {
        longText = text;
        return this;
    }

    /** Sets the heading under which the parent lists the command. */
    public Command inGroup(String title) {
        group = title;
        return this;
    }

    /**
     * Sets the last line of all help texts of the tool; call this on the root command. The line
     * must say where the flags that all commands accept are listed, because the help texts then
     * omit those flags.
     */
    public Command footer(String line) {
        footer = line;
        return this;
    }

    /**
     * Omits the command from help texts, completion and manual pages. It can only be called by its
     * full name.
     */
    public Command hidden() {
        isHidden = true;
        return this;
    }

    /**
     * Lets no abbreviation select this command, and makes suggestions of it rarer. This is for
     * commands that Plinth adds to one of etcd's tools: a script that writes {@code t} for {@code
     * txn} must keep working although Plinth also has {@code top}.
     */
    public Command fullNameOnly() {
        needsFullName = true;
        return this;
    }

    boolean needsFullName() {
        return needsFullName;
    }

    public Command flags(Flag... more) {
        flags.addAll(List.of(more));
        return this;
    }

    /** Adds flags that this command and all commands below it accept. */
    public Command inheritableFlags(List<Flag> more) {
        inheritableFlags.addAll(more);
        return this;
    }

    /** Sets what the command runs. Without this, it prints its help. */
    public Command does(Action what) {
        action = what;
        return this;
    }

    /** Sets how many arguments the command accepts besides its flags. */
    public Command arguments(ArgumentCount count) {
        argumentCount = count;
        return this;
    }

    /** Adds the flags {@code --version} and {@code -v}, which print {@code line}. */
    public Command version(String line) {
        return version(line, "v");
    }

    private Command version(String line, String shorthand) {
        version = line;
        return flags(Flag.bool("version", "version for " + name()).withShorthand(shorthand));
    }

    /** Adds the flags {@code --version} and {@code -V}, which print Plinth's version. */
    public Command plinthVersion() {
        String release = Command.class.getPackage().getImplementationVersion();
        return version("Plinth " + (release == null ? "development" : release), "V");
    }

    /**
     * Requires the full names of all commands of the tool; call this on the root command.
     * Otherwise, a unique prefix is enough.
     */
    public Command refuseAbbreviatedCommands() {
        toolNeedsFullNames = true;
        return this;
    }

    /**
     * Makes this command refuse the flags that its parents pass on. This is for a command to which
     * those flags do not apply.
     */
    public Command ownFlagsOnly() {
        hasOwnFlagsOnly = true;
        return this;
    }

    /**
     * Makes this command and its subcommands exit with code 2 after wrong usage, which includes a
     * missing subcommand. Without this, a command does what etcd's tools do: it exits with 1 after
     * wrong usage, and only prints its help if a subcommand is missing.
     */
    public Command strict() {
        isStrict = true;
        return this;
    }

    /** Adds subcommands, and makes this command their parent. */
    public Command add(Command... more) {
        for (Command each : more) {
            each.parent = this;
            subcommands.add(each);
        }
        return this;
    }

    public String name() {
        int space = useLine.indexOf(' ');
        return space < 0 ? useLine : useLine.substring(0, space);
    }

    /** The names of all commands from the program to this one. */
    public String path() {
        return parent == null ? name() : parent.path() + " " + name();
    }

    String useLine() {
        return parent == null ? useLine : parent.path() + " " + useLine;
    }

    String shortText() {
        return shortText;
    }

    String longText() {
        return longText.isEmpty() ? shortText : longText;
    }

    String group() {
        return group;
    }

    /** The last line of help texts; may be empty. */
    String footer() {
        return parent == null ? footer : parent.footer();
    }

    /** The flags that the help text lists as the command's own. */
    List<Flag> listedFlags() {
        List<Flag> listed = new ArrayList<>(flags);
        // A root command with a footer omits the flags that it passes on, because the footer says
        // where they are listed.
        if (footer().isEmpty() || parent != null) {
            listed.addAll(inheritableFlags);
        }
        return listed;
    }

    ArgumentCount argumentCount() {
        return argumentCount;
    }

    /** The line that {@code --version} prints; may be empty. */
    String version() {
        return version;
    }

    @Nullable Action action() {
        return action;
    }

    /** The subcommands that help texts list. */
    List<Command> visibleSubcommands() {
        return subcommands.stream().filter(each -> !each.isHidden).toList();
    }

    /** The flags that this command declares, for itself or also for its subcommands. */
    List<Flag> ownFlags() {
        List<Flag> own = new ArrayList<>(flags);
        own.addAll(inheritableFlags);
        return own;
    }

    /** The flags that parent commands declare for this one. */
    List<Flag> flagsFromParents() {
        List<Flag> above = new ArrayList<>();
        for (Command each = flagParent(); each != null; each = each.flagParent()) {
            above.addAll(each.inheritableFlags);
        }
        return above;
    }

    /**
     * The flags that this command shares with other commands: first those that it passes on to its
     * subcommands, then those that it gets from each parent.
     */
    public List<Flag> sharedFlags() {
        List<Flag> shared = new ArrayList<>(inheritableFlags);
        shared.addAll(flagsFromParents());
        return shared;
    }

    /** Whether the command has a flag with this name, as its own or from a parent. */
    public boolean hasFlag(String flag) {
        return flag(flag) != null;
    }

    @Nullable Flag flag(String name) {
        for (Flag flag : flags) {
            if (flag.name().equals(name)) {
                return flag;
            }
        }
        for (Command each = this; each != null; each = each.flagParent()) {
            for (Flag flag : each.inheritableFlags) {
                if (flag.name().equals(name)) {
                    return flag;
                }
            }
        }
        return null;
    }

    /** Returns the own or inherited flag with this one-letter name, or null. */
    @Nullable Flag flagByShorthand(char letter) {
        for (Command each = this; each != null; each = each.flagParent()) {
            for (Flag flag : each == this ? each.ownFlags() : each.inheritableFlags) {
                if (flag.shorthand().indexOf(letter) == 0) {
                    return flag;
                }
            }
        }
        return null;
    }

    /** Returns the parent, or null if there is none or this command refuses the parent's flags. */
    private @Nullable Command flagParent() {
        return hasOwnFlagsOnly ? null : parent;
    }

    /** Whether wrong usage ends with exit code 2. */
    boolean isStrict() {
        return isStrict || (parent != null && parent.isStrict());
    }

    private boolean toolNeedsFullNames() {
        return parent == null ? toolNeedsFullNames : parent.toolNeedsFullNames();
    }

    /**
     * The subcommand with this name. Unless the tool requires full names, a prefix is enough if no
     * other name starts with it. Null if there is none, or if several names start with the prefix.
     */
    @Nullable Command subcommand(String word) {
        Command found = null;
        boolean isPrefixEnough = !toolNeedsFullNames();
        for (Command each : subcommands) {
            if (each.name().equals(word)) {
                return each;
            }
            if (!word.isEmpty()
                    && !each.isHidden
                    && !each.needsFullName
                    && each.name().startsWith(word)) {
                // A second match makes the prefix ambiguous.
                isPrefixEnough &= found == null;
                found = each;
            }
        }
        return isPrefixEnough ? found : null;
    }
}
