package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.MemberPromoteRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.api.etcdserverpb.MemberUpdateRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.tools.print.Printer;
import java.util.ArrayList;
import java.util.List;

/**
 * The commands {@code member add}, {@code list}, {@code promote}, {@code remove} and {@code
 * update}.
 */
record MemberCommands(CtlContext context) {
    Command command() {
        return new Command("member <subcommand>", "Membership related commands")
                .add(
                        new Command("add <memberName> [options]", "Adds a member into the cluster")
                                .flags(
                                        Flag.text(
                                                "peer-urls",
                                                "",
                                                "comma separated peer URLs for the new member."),
                                        Flag.bool(
                                                "learner",
                                                "indicates if the new member is raft learner"))
                                .does(this::add),
                        new Command("list", "Lists all members in the cluster")
                                .describe(
                                        """
                                        When --write-out is set to simple, this command prints out comma-separated member lists for each endpoint.
                                        The items in the lists are ID, Status, Name, Peer Addrs, Client Addrs, Is Learner.
                                        """)
                                .flags(
                                        Flag.text(
                                                "consistency",
                                                "l",
                                                "Linearizable(l) or Serializable(s)"))
                                .does(this::list),
                        new Command(
                                        "promote <memberID>",
                                        "Promotes a non-voting member in the cluster")
                                .describe(
                                        "Promotes a non-voting learner member to a voting one in"
                                                + " the cluster.")
                                .does(this::promote),
                        new Command("remove <memberID>", "Removes a member from the cluster")
                                .does(this::remove),
                        new Command(
                                        "update <memberID> [options]",
                                        "Updates a member in the cluster")
                                .flags(
                                        Flag.text(
                                                "peer-urls",
                                                "",
                                                "comma separated peer URLs for the updated"
                                                        + " member."))
                                .does(this::update));
    }

    private void list(ParsedFlags flags) throws ToolFailure {
        // The error message always shows "l", the default, and not what the user typed. This copies
        // a mistake of etcdctl.
        boolean isSerializable =
                switch (flags.text("consistency")) {
                    case "s" -> true;
                    case "l" -> false;
                    default -> throw KeyFlags.unknownConsistency("l");
                };
        MemberListRequest request =
                MemberListRequest.newBuilder().setLinearizable(!isSerializable).build();
        context.callAndPrint(
                flags, ClusterGrpc.getMemberListMethod(), request, Printer::memberList);
    }

    private void add(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.isEmpty()) {
            throw ToolFailure.badArguments("member name not provided");
        }
        if (words.size() > 1) {
            StringBuilder message = new StringBuilder("too many arguments");
            for (String word : words) {
                if (word.startsWith("http")) {
                    message.append(", did you mean --peer-urls=").append(word);
                }
            }
            throw ToolFailure.badArguments(message.toString());
        }
        String peerUrls = flags.text("peer-urls");
        if (peerUrls.isEmpty()) {
            throw ToolFailure.badArguments("member peer urls not provided");
        }
        context.runUnary(
                flags,
                session -> {
                    MemberAddRequest request =
                            MemberAddRequest.newBuilder()
                                    .addAllPeerURLs(parseUrls(peerUrls))
                                    .setIsLearner(flags.isOn("learner"))
                                    .build();
                    MemberAddResponse response =
                            session.call(ClusterGrpc.getMemberAddMethod(), request);
                    session.printer().memberAdd(response);
                    if (session.printer().isForPeople()) {
                        printSettings(session.console(), words.getFirst(), peerUrls, response);
                    }
                });
    }

    /** Splits the flag's value into URLs. Fails if one is invalid. */
    private static List<String> parseUrls(String text) throws ToolFailure {
        List<String> urls = List.of(text.split(",", -1));
        try {
            urls.forEach(ListenUrl::parse);
        } catch (IllegalArgumentException e) {
            throw ToolFailure.of(e);
        }
        return urls;
    }

    /** Prints the settings with which the new member must be started. */
    private static void printSettings(
            Console console, String name, String urls, MemberAddResponse response) {
        List<String> cluster = new ArrayList<>();
        for (Member member : response.getMembersList()) {
            boolean isNew = member.getID() == response.getMember().getID();
            for (String url : member.getPeerURLsList()) {
                cluster.add((isNew ? name : member.getName()) + "=" + url);
            }
        }
        console.println("");
        console.println("ETCD_NAME=\"" + name + "\"");
        console.println("ETCD_INITIAL_CLUSTER=\"" + String.join(",", cluster) + "\"");
        console.println("ETCD_INITIAL_ADVERTISE_PEER_URLS=\"" + urls + "\"");
        console.println("ETCD_INITIAL_CLUSTER_STATE=\"existing\"");
    }

    private static long memberIdArgument(ParsedFlags flags) throws ToolFailure {
        return Numbers.parseMemberId(flags.onlyArgument("member ID is not provided"));
    }

    private void remove(ParsedFlags flags) throws ToolFailure {
        long id = memberIdArgument(flags);
        MemberRemoveRequest request = MemberRemoveRequest.newBuilder().setID(id).build();
        context.callAndPrint(
                flags,
                ClusterGrpc.getMemberRemoveMethod(),
                request,
                (printer, response) -> printer.memberRemove(id, response));
    }

    private void promote(ParsedFlags flags) throws ToolFailure {
        long id = memberIdArgument(flags);
        MemberPromoteRequest request = MemberPromoteRequest.newBuilder().setID(id).build();
        context.callAndPrint(
                flags,
                ClusterGrpc.getMemberPromoteMethod(),
                request,
                (printer, response) -> printer.memberPromote(id, response));
    }

    private void update(ParsedFlags flags) throws ToolFailure {
        long id = memberIdArgument(flags);
        String peerUrls = flags.text("peer-urls");
        if (peerUrls.isEmpty()) {
            throw ToolFailure.badArguments("member peer urls not provided");
        }
        context.runUnary(
                flags,
                session -> {
                    MemberUpdateRequest request =
                            MemberUpdateRequest.newBuilder()
                                    .setID(id)
                                    .addAllPeerURLs(parseUrls(peerUrls))
                                    .build();
                    session.printer()
                            .memberUpdate(
                                    id, session.call(ClusterGrpc.getMemberUpdateMethod(), request));
                });
    }
}
