package dev.plinth.tools.ctl;

import com.google.protobuf.Message;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.boot.discovery.DiscoveryException;
import dev.plinth.server.boot.discovery.DnsNameService;
import dev.plinth.server.boot.discovery.SrvEndpointFinder;
import dev.plinth.text.Secrets;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.Credentials;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.print.OutputFormat;
import dev.plinth.tools.print.Printer;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Gives the commands of {@code plinth ctl} what they need from the process, and connects them to
 * the cluster.
 *
 * @param directory base of relative paths
 * @param signals tells a command that the user wants to end it
 */
record CtlContext(
        Console console, Map<String, String> environment, Path directory, EndSignals signals) {
    /** The part of a command that needs a connection. */
    @FunctionalInterface
    interface Work {
        void run(CtlSession session) throws ToolFailure, CallFailure, InterruptedException;
    }

    /**
     * Connects to the cluster and runs a command that makes a few unary calls. If a call fails, the
     * command fails with exit code 1. An interrupt ends it without a message.
     */
    void runUnary(ParsedFlags flags, Work work) throws ToolFailure {
        run(flags, /* makesFewCalls= */ true, work);
    }

    /**
     * Like {@link #runUnary}, for a command with streams or many calls. It starts gRPC at once,
     * whereas {@code runUnary} first tries a simpler client that starts faster.
     */
    void runStreaming(ParsedFlags flags, Work work) throws ToolFailure {
        run(flags, /* makesFewCalls= */ false, work);
    }

    /**
     * Like {@link #runStreaming}, for a command that runs until a signal ends it, and that has no
     * lock or lease to release.
     */
    void runUntilSignal(ParsedFlags flags, Work work) throws ToolFailure {
        runStreaming(
                flags,
                session -> {
                    signals.exitImmediatelyOnSignal();
                    work.run(session);
                });
    }

    /**
     * Connects and runs a command: like {@link #runUnary} if {@code makesFewCalls}, and otherwise
     * like {@link #runStreaming}.
     */
    void run(ParsedFlags flags, boolean makesFewCalls, Work work) throws ToolFailure {
        try (CtlSession session = connect(flags, makesFewCalls)) {
            work.run(session);
        } catch (CallFailure e) {
            throw ToolFailure.of(e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    @FunctionalInterface
    interface ResponsePrinter<A> {
        void print(Printer printer, A response) throws ToolFailure;
    }

    /** Makes a call within the command's time limit, and prints the response. */
    <Q, A> void callAndPrint(
            ParsedFlags flags,
            MethodDescriptor<Q, A> method,
            Q request,
            ResponsePrinter<A> printing)
            throws ToolFailure {
        runUnary(
                flags, session -> printing.print(session.printer(), session.call(method, request)));
    }

    /** Makes a call without a time limit, and prints the response. */
    <Q, A> void callAndPrintWithoutDeadline(
            ParsedFlags flags,
            MethodDescriptor<Q, A> method,
            Q request,
            ResponsePrinter<A> printing)
            throws ToolFailure {
        runUnary(
                flags,
                session ->
                        printing.print(
                                session.printer(), session.callWithoutDeadline(method, request)));
    }

    /**
     * Makes a call whose response has only a header. The call has no time limit. The simple output
     * format prints {@code sentence} as a confirmation, and the other formats print the response.
     */
    <Q, A extends Message> void callAndPrintConfirmation(
            ParsedFlags flags, MethodDescriptor<Q, A> method, Q request, String sentence)
            throws ToolFailure {
        callAndPrintWithoutDeadline(
                flags,
                method,
                request,
                (printer, response) -> printer.confirmation(response, sentence));
    }

    private CtlSession connect(ParsedFlags flags, boolean makesFewCalls) throws ToolFailure {
        ClientSettings settings = settings(flags);
        CtlSession.Output output = output(flags);
        try {
            EtcdClient client =
                    makesFewCalls
                            ? EtcdClient.connectForFewCalls(settings)
                            : EtcdClient.connect(settings);
            return new CtlSession(flags, client, output);
        } catch (CallFailure e) {
            throw new ToolFailure(ToolFailure.BAD_CONNECTION, e.text());
        }
    }

    CtlSession.Output output(ParsedFlags flags) throws ToolFailure {
        String format = flags.text("write-out");
        boolean isHex = flags.isOn("hex");
        return new CtlSession.Output(
                format,
                OutputFormat.printer(format, isHex, /* isValueOnly= */ false, console),
                console);
    }

    /**
     * Reads the settings from flags and environment variables. Asks for the password if necessary.
     */
    ClientSettings settings(ParsedFlags flags) throws ToolFailure {
        List<Flag> shared = flags.command().sharedFlags();
        GlobalFlags.readEnvironment(flags, shared, environment);
        for (String name : GlobalFlags.unknownVariables(shared, environment)) {
            console.error(
                    "{\"level\":\"warn\",\"msg\":\"unrecognized environment variable\","
                            + "\"environment-variable\":\""
                            + name
                            + "\"}");
        }
        for (Flag flag : shared) {
            String variable = GlobalFlags.variableName(flag);
            if (!environment.getOrDefault(variable, "").isEmpty() && !flags.isSet(flag.name())) {
                console.error(
                        "Warning: %s is ignored, since --%s does not accept its value"
                                .formatted(variable, flag.name()));
            }
        }
        if (flags.isOn("debug")) {
            for (Flag flag : GlobalFlags.ALL) {
                console.error(
                        GlobalFlags.variableName(flag)
                                + "="
                                + Secrets.hideInValue(flag.name(), flags.text(flag.name())));
            }
        }
        List<String> endpoints = endpoints(flags);
        try {
            // Complain about wrong TLS files before asking for a password.
            GlobalFlags.tls(flags, /* prefix= */ "");
            Credentials credentials =
                    flags.text("auth-jwt-token").isEmpty()
                            ? Credentials.of(flags.text("user"), flags.text("password"), console)
                            : Credentials.NONE;
            if (!credentials.user().isEmpty() && credentials.password().isEmpty()) {
                // Otherwise, the user only sees the server's complaint about an empty user name.
                console.error(
                        "{\"level\":\"warn\",\"msg\":\"no password was given, so this command"
                                + " does not log in\"}");
            }
            return GlobalFlags.settings(flags, credentials, endpoints);
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
    }

    /**
     * Returns the servers that DNS lists for {@code --discovery-srv}. If there are none, returns
     * those from {@code --endpoints}.
     */
    private List<String> endpoints(ParsedFlags flags) throws ToolFailure {
        // Reject user:password@host. Such an endpoint cannot work, and reports would print the
        // password.
        if (flags.texts("endpoints").stream()
                .anyMatch(url -> url.matches("(?!unix).*:(?!//).*@.*"))) {
            throw ToolFailure.error("an endpoint must not have a password; give it with --user");
        }
        String domain = flags.text("discovery-srv");
        if (domain.isEmpty()) {
            return flags.texts("endpoints");
        }
        List<String> found = new ArrayList<>();
        try {
            SrvEndpointFinder dns = new SrvEndpointFinder(DnsNameService.ofSystem());
            for (SrvEndpointFinder.Server server :
                    dns.find(domain, flags.text("discovery-srv-name"))) {
                if (server.scheme().equals("https") || flags.isOn("insecure-discovery")) {
                    found.add(server.url());
                } else {
                    console.error("ignoring discovered insecure endpoint \"" + server.url() + "\"");
                }
            }
        } catch (DiscoveryException e) {
            throw ToolFailure.of(e);
        }
        return found.isEmpty() ? flags.texts("endpoints") : found;
    }
}
