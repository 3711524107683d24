package dev.plinth.tools.ctl;

import dev.plinth.api.authpb.UserAddOptions;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleGetRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddResponse;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordResponse;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetResponse;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthUserListRequest;
import dev.plinth.api.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.PasswordPrompt;
import dev.plinth.tools.print.Printer;
import dev.plinth.tools.text.InputLines;
import java.io.IOException;
import java.util.List;

/**
 * The commands {@code user add}, {@code delete}, {@code get}, {@code list}, {@code passwd}, {@code
 * grant-role} and {@code revoke-role}.
 */
record UserCommand(CtlContext context) {
    /**
     * The flag that makes a command ask for the password on the terminal. Its help text is
     * etcdctl's, and says the opposite: only {@code --interactive=false} reads from the standard
     * input.
     */
    private static final Flag INTERACTIVE =
            Flag.bool(
                    "interactive",
                    true,
                    "Read password from stdin instead of interactive terminal");

    Command command() {
        return new Command("user <subcommand>", "User related commands")
                .add(
                        new Command("add <user name or user:password> [options]", "Adds a new user")
                                .flags(
                                        INTERACTIVE,
                                        Flag.text(
                                                "new-user-password",
                                                "",
                                                "Supply password from the command line flag"),
                                        Flag.bool(
                                                "no-password",
                                                "Create a user without password (CN based auth"
                                                        + " only)"))
                                .does(this::add),
                        new Command("delete <user name>", "Deletes a user").does(this::delete),
                        new Command(
                                        "get <user name> [options]",
                                        "Gets detailed information of a user")
                                .flags(
                                        Flag.bool(
                                                "detail",
                                                "Show permissions of roles granted to the user"))
                                .does(this::get),
                        new Command("grant-role <user name> <role name>", "Grants a role to a user")
                                .does(this::grant),
                        new Command("list", "Lists all users").does(this::list),
                        new Command("passwd <user name> [options]", "Changes password of user")
                                .flags(INTERACTIVE)
                                .does(this::changePassword),
                        new Command(
                                        "revoke-role <user name> <role name>",
                                        "Revokes a role from a user")
                                .does(this::revoke));
    }

    private static String userArgument(ParsedFlags flags) throws ToolFailure {
        String command = "user " + flags.command().name();
        return flags.onlyArgument(command + " command requires user name as its argument");
    }

    // ---------------------------------------------------------------- passwords

    private void add(ParsedFlags flags) throws ToolFailure {
        String argument = userArgument(flags);
        context.runUnary(
                flags,
                session -> {
                    AuthUserAddRequest request = addRequest(flags, argument);
                    AuthUserAddResponse response =
                            session.callWithoutDeadline(AuthGrpc.getUserAddMethod(), request);
                    session.printer()
                            .confirmation(response, "User " + request.getName() + " created");
                });
    }

    /**
     * Creates the request of {@code user add}. {@code argument} is a name, or {@code
     * name:password}.
     */
    private AuthUserAddRequest addRequest(ParsedFlags flags, String argument) throws ToolFailure {
        AuthUserAddRequest.Builder user = AuthUserAddRequest.newBuilder().setName(argument);
        if (flags.isOn("no-password")) {
            return user.setOptions(UserAddOptions.newBuilder().setNoPassword(true)).build();
        }
        user.setOptions(UserAddOptions.getDefaultInstance());
        if (!flags.text("new-user-password").isEmpty()) {
            return user.setPassword(flags.text("new-user-password")).build();
        }
        int colon = argument.indexOf(':');
        if (colon == 0) {
            throw ToolFailure.badArguments("empty user name is not allowed");
        }
        return colon < 0
                ? user.setPassword(readNewPassword(flags, argument)).build()
                : user.setName(argument.substring(0, colon))
                        .setPassword(argument.substring(colon + 1))
                        .build();
    }

    private String readNewPassword(ParsedFlags flags, String user) throws ToolFailure {
        try {
            if (!flags.isOn("interactive")) {
                String line = new InputLines(context.console().in()).next();
                // etcdctl, too, uses only the first word.
                List<String> words = line == null ? List.of() : List.of(line.strip().split("\\s+"));
                if (words.size() > 1) {
                    context.console()
                            .error(
                                    "Warning: only the first word of the input becomes the password");
                }
                return words.isEmpty() ? "" : words.getFirst();
            }
            String first = PasswordPrompt.ask(context.console(), "Password of " + user + ": ");
            if (first.isEmpty()) {
                throw ToolFailure.badArguments("empty password");
            }
            String second =
                    PasswordPrompt.ask(
                            context.console(),
                            "Type password of " + user + " again for confirmation: ");
            if (second.isEmpty()) {
                throw ToolFailure.badArguments(
                        "the password was not repeated; to read it once, use --interactive=false");
            }
            if (!first.equals(second)) {
                throw ToolFailure.badArguments("given passwords are different");
            }
            return first;
        } catch (IOException e) {
            throw ToolFailure.badArguments("failed to ask password: " + e.getMessage());
        }
    }

    private void changePassword(ParsedFlags flags) throws ToolFailure {
        String user = userArgument(flags);
        context.runUnary(
                flags,
                session -> {
                    AuthUserChangePasswordRequest request =
                            AuthUserChangePasswordRequest.newBuilder()
                                    .setName(user)
                                    .setPassword(readNewPassword(flags, user))
                                    .build();
                    AuthUserChangePasswordResponse response =
                            session.callWithoutDeadline(
                                    AuthGrpc.getUserChangePasswordMethod(), request);
                    session.printer().confirmation(response, "Password updated");
                });
    }

    // ---------------------------------------------------------------- the rest

    private void delete(ParsedFlags flags) throws ToolFailure {
        String user = userArgument(flags);
        AuthUserDeleteRequest request = AuthUserDeleteRequest.newBuilder().setName(user).build();
        context.callAndPrintConfirmation(
                flags, AuthGrpc.getUserDeleteMethod(), request, "User " + user + " deleted");
    }

    private void get(ParsedFlags flags) throws ToolFailure {
        String user = userArgument(flags);
        AuthUserGetRequest request = AuthUserGetRequest.newBuilder().setName(user).build();
        context.runUnary(
                flags,
                session -> {
                    AuthUserGetResponse response =
                            session.callWithoutDeadline(AuthGrpc.getUserGetMethod(), request);
                    if (flags.isOn("detail")) {
                        printRoles(session, user, response);
                    } else {
                        session.printer().userGet(user, response);
                    }
                });
    }

    private static void printRoles(CtlSession session, String user, AuthUserGetResponse response)
            throws CallFailure, ToolFailure {
        session.console().println("User: " + user);
        for (String role : response.getRolesList()) {
            session.console().println("");
            session.printer()
                    .roleGet(
                            role,
                            session.callWithoutDeadline(
                                    AuthGrpc.getRoleGetMethod(),
                                    AuthRoleGetRequest.newBuilder().setRole(role).build()));
        }
    }

    private void list(ParsedFlags flags) throws ToolFailure {
        flags.requireNoArguments("user list command requires no arguments");
        context.callAndPrintWithoutDeadline(
                flags,
                AuthGrpc.getUserListMethod(),
                AuthUserListRequest.getDefaultInstance(),
                Printer::userList);
    }

    private void grant(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.size() != 2) {
            throw ToolFailure.badArguments(
                    "user grant command requires user name and role name as its argument");
        }
        AuthUserGrantRoleRequest request =
                AuthUserGrantRoleRequest.newBuilder()
                        .setUser(words.get(0))
                        .setRole(words.get(1))
                        .build();
        context.callAndPrintConfirmation(
                flags,
                AuthGrpc.getUserGrantRoleMethod(),
                request,
                "Role %s is granted to user %s".formatted(words.get(1), words.get(0)));
    }

    private void revoke(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.size() != 2) {
            throw ToolFailure.badArguments(
                    "user revoke-role requires user name and role name as its argument");
        }
        AuthUserRevokeRoleRequest request =
                AuthUserRevokeRoleRequest.newBuilder()
                        .setName(words.get(0))
                        .setRole(words.get(1))
                        .build();
        context.callAndPrintConfirmation(
                flags,
                AuthGrpc.getUserRevokeRoleMethod(),
                request,
                "Role %s is revoked from user %s".formatted(words.get(1), words.get(0)));
    }
}
