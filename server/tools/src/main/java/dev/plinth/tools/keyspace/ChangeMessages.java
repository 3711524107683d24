package dev.plinth.tools.keyspace;

import dev.plinth.cli.Console;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.tools.diagnostics.ResultFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Prints the result of a {@code plinth ctl keyspace} command that has changed something: what it
 * has done, and how clients connect.
 */
record ChangeMessages(Console console, ResultFormat layout) {
    /**
     * What {@code -w json} prints.
     *
     * @param keyspace the keyspace after the change
     * @param endpoints the URLs at which clients reach it
     * @param addedToMain the names that were added to the main store's address so that it still
     *     admits the caller: the caller's TLS server names and client names
     * @param former the keyspace that was deleted, or that a restore has replaced
     * @param formerFiles where the member keeps the files of {@code former}
     * @param isStarting whether the keyspace does not serve yet
     * @param gains a sentence for each store to which clients have gained access
     */
    private record Document(
            @Nullable KeyspaceEntry keyspace,
            List<String> endpoints,
            Address addedToMain,
            @Nullable KeyspaceEntry former,
            @Nullable String formerFiles,
            boolean isStarting,
            List<String> gains) {}

    /**
     * Prints the headline, and then the details of the outcome.
     *
     * @param showsHowToConnect whether to say how clients connect
     */
    void print(
            String headline,
            Outcome outcome,
            List<MemberReport.Member> members,
            boolean showsHowToConnect) {
        // A deletion has only a former keyspace. A restore has both the new and the former one.
        KeyspaceEntry keyspace = outcome.keyspace();
        KeyspaceEntry former = outcome.former();
        List<String> endpoints =
                keyspace == null ? List.of() : endpoints(keyspace.address(), members);
        Address added = outcome.access().added();
        if (layout == ResultFormat.JSON) {
            console.println(
                    ResultFormat.json(
                            new Document(
                                    keyspace,
                                    endpoints,
                                    added,
                                    former,
                                    outcome.formerFiles(),
                                    outcome.isStarting(),
                                    outcome.gains())));
            return;
        }
        List<String> lines = new ArrayList<>(List.of(headline));
        if (keyspace != null && outcome.isStarting()) {
            lines.add(
                    "It is still starting, so calls may fail; see plinth ctl keyspace status "
                            + keyspace.name()
                            + ".");
        }
        if (keyspace != null && showsHowToConnect) {
            lines.add(
                    "Its ID is %s, and its quota %s."
                            .formatted(
                                    keyspace.id(), Amounts.bytes((double) keyspace.quotaBytes())));
            lines.addAll(connectionAdvice(keyspace.address(), endpoints));
        }
        if (!added.equals(Address.NONE)) {
            lines.add("To keep you in, the main store now also has " + names(added) + ".");
        }
        if (keyspace != null && outcome.access().narrows()) {
            lines.add(
                    "The main store now admits only listed names. List those of its other clients with plinth ctl keyspace update main.");
        }
        printEscaped(lines);
        outcome.gains().stream().map(ResultFormat::keepEscaped).forEach(console::println);
        printEscaped(formerFilesAdvice(outcome));
    }

    private static List<String> formerFilesAdvice(Outcome outcome) {
        KeyspaceEntry keyspace = outcome.keyspace();
        KeyspaceEntry former = outcome.former();
        List<String> lines = new ArrayList<>();
        if (former != null && former.isOrphan()) {
            // An orphan is only a record from a snapshot of the main store. It has never run in
            // this cluster, so undelete would refuse it.
            lines.add(
                    "A member that has files of it from before the main store's restore keeps them until %s, in %s."
                            .formatted(former.keptUntil(), outcome.formerFiles()));
        } else if (former != null) {
            lines.add(
                    "Each member keeps the %sfiles until %s; on this one they are in %s."
                            .formatted(
                                    keyspace == null ? "" : "former ",
                                    former.keptUntil(),
                                    outcome.formerFiles()));
            lines.add(
                    "To go back until then, %srun plinth ctl keyspace undelete %s --id %s"
                            .formatted(
                                    keyspace == null ? "" : "delete the keyspace and ",
                                    former.name(),
                                    former.id()));
            if (keyspace != null) {
                lines.add("That takes the revision back too, so restart its clients afterwards.");
            }
        }
        return lines;
    }

    private void printEscaped(List<String> lines) {
        lines.forEach(line -> console.println(ResultFormat.escape(line)));
    }

    void printMain(Address main, Outcome outcome) {
        console.println(
                layout == ResultFormat.JSON
                        ? ResultFormat.json(main)
                        : ResultFormat.escape("The main store has " + names(main) + "."));
        // The JSON document has only the names, so the other lines go to the error stream.
        Consumer<String> out = layout == ResultFormat.JSON ? console::error : console::println;
        outcome.gains().stream().map(ResultFormat::keepEscaped).forEach(out);
    }

    private static List<String> connectionAdvice(Address address, List<String> endpoints) {
        List<String> lines = new ArrayList<>();
        lines.add("Clients connect with --endpoints=" + String.join(",", endpoints));
        if (address.port() == 0 && !address.serverNames().isEmpty()) {
            lines.add(
                    "DNS must lead "
                            + String.join(" and ", address.serverNames())
                            + " to the members.");
        }
        if (!address.clientNames().isEmpty()) {
            lines.add(
                    "They need a certificate with the common name "
                            + String.join(" or ", address.clientNames())
                            + ".");
        }
        return lines;
    }

    /**
     * Returns the URLs at which clients reach a keyspace, based on the members' client URLs. If the
     * keyspace has its own port, that replaces the URL's port. Otherwise, its first server name, if
     * any, replaces the host.
     *
     * <p>Server names and client names need TLS. So URLs without TLS count only for a keyspace with
     * a port and without client names.
     */
    private static List<String> endpoints(Address address, List<MemberReport.Member> members) {
        Stream<Endpoint> urls =
                members.stream()
                        .flatMap(ChangeMessages::urlsForKeyspaces)
                        .filter(url ->
                                url.usesTls(/* hasTlsSettings= */ false)
                                        || (address.port() != 0
                                                && address.clientNames().isEmpty()));
        return urls.map(
                        url -> {
                            String host =
                                    url.host().contains(":") ? "[" + url.host() + "]" : url.host();
                            String authority =
                                    address.port() != 0
                                            ? host + ":" + address.port()
                                            : address.serverNames().isEmpty()
                                                    ? url.address()
                                                    : address.serverNames().getFirst()
                                                            + ":"
                                                            + url.port();
                            return url.scheme() + "://" + authority;
                        })
                .distinct()
                .toList();
    }

    /**
     * Returns a member's client URLs on which a keyspace's URLs can be based: those with TLS, if it
     * has any. A keyspace's port has TLS wherever a listener with TLS overlaps one without, and the
     * advertised URLs do not tell where that is.
     */
    private static Stream<Endpoint> urlsForKeyspaces(MemberReport.Member member) {
        List<Endpoint> all =
                member.clientUrls().stream()
                        .map(Endpoint::of)
                        .filter(url -> !url.isUnix())
                        .toList();
        List<Endpoint> secure =
                all.stream().filter(url -> url.usesTls(/* hasTlsSettings= */ false)).toList();
        return (secure.isEmpty() ? all : secure).stream();
    }

    private static String names(Address address) {
        List<String> parts = new ArrayList<>();
        address.serverNames().forEach(name -> parts.add("server name " + name));
        address.clientNames().forEach(name -> parts.add("client name " + name));
        return parts.isEmpty() ? "no names" : String.join(", ", parts);
    }
}
