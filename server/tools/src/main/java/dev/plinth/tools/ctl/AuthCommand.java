package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.AuthDisableRequest;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthStatusRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.error.EtcdError;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.print.Printer;

/** The commands {@code auth enable}, {@code disable} and {@code status}. */
record AuthCommand(CtlContext context) {
    private static final String ROOT = "root";

    Command command() {
        return new Command("auth <enable, disable or status>", "Manage authentication")
                .add(
                        new Command("disable", "Disables authentication").does(this::disable),
                        new Command("enable", "Enables authentication").does(this::enable),
                        new Command("status", "Returns authentication status").does(this::status));
    }

    private static void requireNoArguments(ParsedFlags flags) throws ToolFailure {
        flags.requireNoArguments(
                "auth " + flags.command().name() + " command does not accept any arguments");
    }

    private void enable(ParsedFlags flags) throws ToolFailure {
        requireNoArguments(flags);
        context.runUnary(
                flags,
                session -> {
                    try {
                        enable(session);
                    } catch (CallFailure e) {
                        if (!e.is(EtcdError.ROOT_ROLE_MISSING)) {
                            throw e;
                        }
                        // The user root exists, but the server also requires it to have the role
                        // root. So create the role, grant it, and try again.
                        session.call(
                                AuthGrpc.getRoleAddMethod(),
                                AuthRoleAddRequest.newBuilder().setName(ROOT).build());
                        session.call(
                                AuthGrpc.getUserGrantRoleMethod(),
                                AuthUserGrantRoleRequest.newBuilder()
                                        .setUser(ROOT)
                                        .setRole(ROOT)
                                        .build());
                        enable(session);
                    }
                    session.console().println("Authentication Enabled");
                });
    }

    private static void enable(CtlSession session) throws CallFailure {
        session.call(AuthGrpc.getAuthEnableMethod(), AuthEnableRequest.getDefaultInstance());
    }

    private void disable(ParsedFlags flags) throws ToolFailure {
        requireNoArguments(flags);
        context.runUnary(
                flags,
                session -> {
                    session.call(
                            AuthGrpc.getAuthDisableMethod(),
                            AuthDisableRequest.getDefaultInstance());
                    session.console().println("Authentication Disabled");
                });
    }

    private void status(ParsedFlags flags) throws ToolFailure {
        requireNoArguments(flags);
        context.callAndPrint(
                flags,
                AuthGrpc.getAuthStatusMethod(),
                AuthStatusRequest.getDefaultInstance(),
                Printer::authStatus);
    }
}
