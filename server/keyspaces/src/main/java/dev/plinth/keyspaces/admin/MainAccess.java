package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.server.observability.SafeText;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * How an operator's change affects the access to the main store. The main store admits clients by
 * their TLS server name and the client name in their certificate. A change of its names, or of a
 * keyspace, can shut clients out. {@link LockoutRules} works this out for one member.
 *
 * @param narrows whether the main store admits fewer names afterwards, so that clients of other
 *     members may be shut out too
 * @param added the operator's own server names and client name that the change adds to the main
 *     store's lists, so that the operator keeps access
 * @param shutOut the other clients that are connected now, but could not reconnect after the change
 * @param needed the names that the main store would have to list to keep admitting those clients.
 *     For some clients, no such name exists
 */
public record MainAccess(
        boolean narrows, Address added, List<ClientListeners.Names> shutOut, Address needed) {
    public static final MainAccess UNCHANGED =
            new MainAccess(
                    /* narrows= */ false,
                    /* added= */ Address.NONE,
                    /* shutOut= */ List.of(),
                    /* needed= */ Address.NONE);

    private static final int SHOWN_MAX = 20;

    /** Combines this result with that of another member. */
    public MainAccess merge(MainAccess other) {
        return new MainAccess(
                narrows || other.narrows,
                union(added, other.added),
                concatDistinct(shutOut, other.shutOut),
                union(needed, other.needed));
    }

    static Address union(Address one, Address other) {
        return new Address(
                /* port= */ 0,
                concatDistinct(one.serverNames(), other.serverNames()),
                concatDistinct(one.clientNames(), other.clientNames()));
    }

    private static <T> List<T> concatDistinct(List<T> some, List<T> more) {
        return Stream.concat(some.stream(), more.stream()).distinct().toList();
    }

    /**
     * Returns the error text for a change that would shut clients out, with what to do about it.
     */
    public String refusalText() {
        String remedy =
                needed.equals(Address.NONE)
                        ? "No name of the main store can keep them in. Move them first"
                        : "List their names for the main store with\n  plinth ctl keyspace update main "
                                + flags("add", union(added, needed))
                                + "\nand try again. Otherwise, move them";
        return "this would shut out clients that are connected to the main store:\n"
                + describeShutOutClients()
                + remedy
                + ", or repeat this command with --force";
    }

    /** Returns a line for each client that is shut out, up to a limit. */
    public String describeShutOutClients() {
        int more = shutOut.size() - SHOWN_MAX;
        return shutOut.stream()
                        .limit(SHOWN_MAX)
                        .map(names -> "  " + text(names) + "\n")
                        .collect(Collectors.joining())
                + (more > 0 ? "  and " + more + " more\n" : "");
    }

    static String text(ClientListeners.Names names) {
        return (names.clientName().isEmpty()
                        ? "no client name"
                        : "client name " + SafeText.of(names.clientName()))
                + (names.serverName().isEmpty()
                        ? ""
                        : ", server name " + SafeText.of(names.serverName()));
    }

    /**
     * Returns the flags of {@code keyspace update} that add or remove these names.
     *
     * @param verb {@code add} or {@code remove}
     */
    static String flags(String verb, Address names) {
        List<String> words = new ArrayList<>();
        names.serverNames()
                .forEach(name -> words.add("--" + verb + "-server-name " + quoteForShell(name)));
        names.clientNames()
                .forEach(name -> words.add("--" + verb + "-client-name " + quoteForShell(name)));
        return String.join(" ", words);
    }

    /**
     * Quotes a name as the value of a flag. Clients choose these names, and the operator pastes
     * them into a shell.
     */
    private static String quoteForShell(String name) {
        String safe = SafeText.of(name);
        if (safe.matches("[\\w.:@/-]+")) {
            return safe;
        }
        // The flag takes a list in CSV, so a comma or a quote also needs CSV's quotes.
        boolean needsCsvQuotes = safe.contains(",") || safe.contains("\"");
        String field = needsCsvQuotes ? '"' + safe.replace("\"", "\"\"") + '"' : safe;
        return "'" + field.replace("'", "'\\''") + "'";
    }
}
