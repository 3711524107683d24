package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.server.observability.SafeText;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a change means for the clients of the main store.
 *
 * @param narrows whether it admits fewer names afterwards, so that other members may lose clients
 * @param added the caller's names, which the change adds to those of the main store
 * @param shutOut other clients that are connected, and could not connect again
 * @param needed the names that the main store lacks for them, as far as names can help
 */
public record MainAccess(
        boolean narrows, Address added, List<ClientListeners.Names> shutOut, Address needed) {
    public static final MainAccess UNCHANGED =
            new MainAccess(false, Address.NONE, List.of(), Address.NONE);

    private static final int SHOWN_MAX = 20;

    /** Adds what another member has found. */
    public MainAccess and(MainAccess other) {
        return new MainAccess(
                narrows || other.narrows,
                union(added, other.added),
                both(shutOut, other.shutOut),
                union(needed, other.needed));
    }

    static Address union(Address one, Address other) {
        return new Address(
                0,
                both(one.serverNames(), other.serverNames()),
                both(one.clientNames(), other.clientNames()));
    }

    private static <T> List<T> both(List<T> some, List<T> more) {
        return Stream.concat(some.stream(), more.stream()).distinct().toList();
    }

    /** Why the change is refused while clients would be shut out, and what to do. */
    public String complaint() {
        String remedy =
                needed.equals(Address.NONE)
                        ? "No name of the main store can keep them in. Move them first"
                        : "List their names for the main store with\n  plinth ctl keyspace update main "
                                + flags("add", union(added, needed))
                                + "\nand try again. Otherwise, move them";
        return "this would shut out clients that are connected to the main store:\n"
                + clients()
                + remedy
                + ", or repeat this command with --force";
    }

    /** A line for each client that is shut out. */
    public String clients() {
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
     * The flags of {@code keyspace update} for these names.
     *
     * @param verb {@code add} or {@code remove}
     */
    static String flags(String verb, Address names) {
        List<String> words = new ArrayList<>();
        names.serverNames().forEach(name -> words.add("--" + verb + "-server-name " + word(name)));
        names.clientNames().forEach(name -> words.add("--" + verb + "-client-name " + word(name)));
        return String.join(" ", words);
    }

    /** Clients choose these names, and the operator pastes them into a shell. */
    private static String word(String name) {
        String safe = SafeText.of(name);
        if (safe.matches("[\\w.:@/-]+")) {
            return safe;
        }
        boolean isList = safe.contains(",") || safe.contains("\"");
        String field = isList ? '"' + safe.replace("\"", "\"\"") + '"' : safe;
        return "'" + field.replace("'", "'\\''") + "'";
    }
}
