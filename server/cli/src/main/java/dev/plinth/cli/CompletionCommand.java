package dev.plinth.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;

/**
 * The command {@code completion}: prints scripts that let a shell complete commands and flags. The
 * scripts contain all names, so the tab key starts no process.
 */
public final class CompletionCommand {
    private final Command root;
    private final Console console;

    public CompletionCommand(Command root, Console console) {
        this.root = root;
        this.console = console;
    }

    /**
     * A place in a typed line, after the name of a command, with the subcommands and flags that can
     * follow there.
     *
     * @param path the names that lead to the command, without the program's name. A space precedes
     *     each name, so the path of the root command is empty.
     */
    private record Place(String path, List<Command> commands, List<Flag> flags) {}

    public Command command() {
        String name = root.name();
        return new Command(
                        "completion", "Generate the autocompletion script for the specified shell")
                .describe(
                        """
                        Generate the autocompletion script for %s for the specified shell.
                        See each sub-command's help for details on how to use the generated script.\
                        """
                                .formatted(name))
                .add(
                        commandForShell(
                                "bash", "source <(" + name + " completion bash)", this::bash),
                        commandForShell("fish", name + " completion fish | source", this::fish),
                        commandForShell(
                                "powershell",
                                name + " completion powershell | Out-String | Invoke-Expression",
                                this::powershell),
                        commandForShell("zsh", "source <(" + name + " completion zsh)", this::zsh));
    }

    /** Generates the script for one shell. */
    private interface Script {
        String text();
    }

    /** Returns the subcommand that prints the script for one shell. */
    private Command commandForShell(String shell, String loadCommand, Script script) {
        return new Command(shell, "Generate the autocompletion script for " + shell)
                .describe(
                        "Generate the autocompletion script for the %s shell.\n\nTo load it in the current session:\n\n\t%s"
                                .formatted(shell, loadCommand))
                .does(_ -> console.print(script.text()));
    }

    private List<Place> places() {
        List<Place> places = new ArrayList<>();
        collect(root, "", places);
        return places;
    }

    /** Adds the places of a command and of all commands below it to {@code places}. */
    private static void collect(Command command, String path, List<Place> places) {
        List<Flag> flags = new ArrayList<>(command.ownFlags());
        flags.addAll(command.flagsFromParents());
        flags.add(Flag.bool("help", "help for " + command.name()).withShorthand("h"));
        places.add(new Place(path, command.visibleSubcommands(), flags));
        for (Command each : command.visibleSubcommands()) {
            collect(each, path + " " + each.name(), places);
        }
    }

    private static String completionWords(Place place) {
        StringJoiner words = new StringJoiner(" ");
        place.commands().forEach(command -> words.add(command.name()));
        place.flags().forEach(flag -> words.add("--" + flag.name()));
        return words.toString();
    }

    // ---------------------------------------------------------------- bash and zsh

    /**
     * Returns the part that the scripts for bash and zsh share. The caller must have opened a loop
     * over the typed words. This part collects the names of commands in {@code $path}, and closes
     * that loop. It then opens a {@code case} statement on {@code $path}, which the caller fills
     * and closes.
     */
    private String caseStatements(List<Place> places) {
        StringBuilder script = new StringBuilder("    case \"$path $word\" in\n");
        for (Place place : places) {
            for (Command command : place.commands()) {
                String path = place.path() + " " + command.name();
                script.append("      \"%s\") path=\"%s\" ;;\n".formatted(path, path));
            }
        }
        return script.append("    esac\n  done\n  case \"$path\" in\n").toString();
    }

    private String bash() {
        List<Place> places = places();
        StringBuilder script =
                new StringBuilder(
                        """
                        # bash completion for %1$s
                        _%1$s() {
                          local cur="${COMP_WORDS[COMP_CWORD]}" path= words= word
                          for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
                        """
                                .formatted(root.name()));
        script.append(caseStatements(places));
        for (Place place : places) {
            script.append(
                    "    \"%s\") words=\"%s\" ;;\n"
                            .formatted(place.path(), completionWords(place)));
        }
        return script.append(
                        """
                          esac
                          mapfile -t COMPREPLY < <(compgen -W "$words" -- "$cur")
                        }
                        complete -o default -F _%1$s %1$s
                        """
                                .formatted(root.name()))
                .toString();
    }

    private String zsh() {
        List<Place> places = places();
        StringBuilder script =
                new StringBuilder(
                        """
                        #compdef %1$s
                        # zsh completion for %1$s
                        _%1$s() {
                          local path_of_words= word
                          local -a items
                          for word in "${(@)words[2,CURRENT-1]}"; do
                        """
                                .formatted(root.name()));
        // Rename the variable path, because in zsh it is the shell's search path.
        script.append(
                caseStatements(places)
                        .replace("$path", "$path_of_words")
                        .replace(" path=", " path_of_words="));
        for (Place place : places) {
            StringJoiner items = new StringJoiner(" ");
            for (Command command : place.commands()) {
                items.add(zshItem(command.name(), command.shortText()));
            }
            for (Flag flag : place.flags()) {
                items.add(zshItem("--" + flag.name(), flag.usage()));
            }
            script.append("    \"%s\") items=(%s) ;;\n".formatted(place.path(), items));
        }
        return script.append(
                        """
                          esac
                          _describe -o '%1$s' items || _files
                        }
                        compdef _%1$s %1$s
                        """
                                .formatted(root.name()))
                .toString();
    }

    /**
     * Formats a word and its description for zsh's {@code _describe}, which splits them at a colon.
     */
    private static String zshItem(String word, String text) {
        return singleQuoted(word.replace(":", "\\:") + ":" + text);
    }

    private static String singleQuoted(String text) {
        return "'" + text.replace("'", "'\\''") + "'";
    }

    // ---------------------------------------------------------------- fish

    private String fish() {
        String name = root.name();
        List<Place> places = places();
        StringJoiner paths = new StringJoiner(" ");
        places.forEach(place -> paths.add(singleQuoted(place.path())));
        StringBuilder script =
                new StringBuilder(
                        """
                        # fish completion for %1$s
                        function __%1$s_at
                            set -l path ''
                            for word in (commandline -opc)[2..-1]
                                if contains -- "$path $word" %2$s
                                    set path "$path $word"
                                end
                            end
                            test "$path" = "$argv"
                        end
                        complete -c %1$s -e
                        """
                                .formatted(name, paths));
        for (Place place : places) {
            String condition = "-n " + singleQuoted("__%s_at \"%s\"".formatted(name, place.path()));
            for (Command command : place.commands()) {
                script.append(
                        "complete -c %s %s -f -a %s -d %s\n"
                                .formatted(
                                        name,
                                        condition,
                                        command.name(),
                                        fishQuoted(command.shortText())));
            }
            for (Flag flag : place.flags()) {
                String letter = flag.shorthand().isEmpty() ? "" : " -s " + flag.shorthand();
                script.append(
                        "complete -c %s %s%s -l %s%s -d %s\n"
                                .formatted(
                                        name,
                                        condition,
                                        letter,
                                        flag.name(),
                                        flag.type() == FlagType.BOOL ? "" : " -r",
                                        fishQuoted(flag.usage())));
            }
        }
        return script.toString();
    }

    private static String fishQuoted(String text) {
        return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'";
    }

    // ---------------------------------------------------------------- PowerShell

    private String powershell() {
        StringBuilder script =
                new StringBuilder(
                        """
                        # powershell completion for %1$s
                        Register-ArgumentCompleter -Native -CommandName '%1$s' -ScriptBlock {
                          param($word, $line, $cursor)
                          $items = @{
                        """
                                .formatted(root.name()));
        for (Place place : places()) {
            script.append(
                    "    '%s' = '%s'\n".formatted(place.path().strip(), completionWords(place)));
        }
        return script.append(
                        """
                          }
                          $path = ''
                          foreach ($element in $line.CommandElements | Select-Object -Skip 1) {
                            $next = "$path $element".Trim()
                            if ($items.ContainsKey($next)) { $path = $next }
                          }
                          $items[$path].Split(' ') | Where-Object { $_ -like "$word*" } |
                            ForEach-Object { [System.Management.Automation.CompletionResult]::new($_) }
                        }
                        """)
                .toString();
    }
}
