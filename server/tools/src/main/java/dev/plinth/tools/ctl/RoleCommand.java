package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGetRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthRoleListRequest;
import dev.plinth.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.tools.print.PermissionText;
import dev.plinth.tools.print.Printer;
import java.util.List;
import java.util.Locale;

/**
 * The commands {@code role add}, {@code delete}, {@code get}, {@code list}, {@code
 * grant-permission} and {@code revoke-permission}.
 */
record RoleCommand(CtlContext context) {
    private static final Flag[] RANGE_FLAGS = {
        Flag.bool("prefix", "the permission is about all keys that begin with the key"),
        Flag.bool("from-key", "the permission is about all keys from the key on")
    };

    Command command() {
        return new Command("role <subcommand>", "Role related commands")
                .add(
                        new Command("add <role name>", "Adds a new role").does(this::add),
                        new Command("delete <role name>", "Deletes a role").does(this::delete),
                        new Command("get <role name>", "Gets detailed information of a role")
                                .does(this::get),
                        new Command(
                                        "grant-permission [options] <role name> <permission type>"
                                                + " <key> [endkey]",
                                        "Grants a key to a role")
                                .flags(RANGE_FLAGS)
                                .does(this::grant),
                        new Command("list", "Lists all roles").does(this::list),
                        new Command(
                                        "revoke-permission <role name> <key> [endkey]",
                                        "Revokes a key from a role")
                                .flags(RANGE_FLAGS)
                                .does(this::revoke));
    }

    private static String roleArgument(ParsedFlags flags) throws ToolFailure {
        String command = "role " + flags.command().name();
        return flags.onlyArgument(command + " command requires role name as its argument");
    }

    private void add(ParsedFlags flags) throws ToolFailure {
        String role = roleArgument(flags);
        AuthRoleAddRequest request = AuthRoleAddRequest.newBuilder().setName(role).build();
        context.callAndPrintConfirmation(
                flags, AuthGrpc.getRoleAddMethod(), request, "Role " + role + " created");
    }

    private void delete(ParsedFlags flags) throws ToolFailure {
        String role = roleArgument(flags);
        AuthRoleDeleteRequest request = AuthRoleDeleteRequest.newBuilder().setRole(role).build();
        context.callAndPrintConfirmation(
                flags, AuthGrpc.getRoleDeleteMethod(), request, "Role " + role + " deleted");
    }

    private void get(ParsedFlags flags) throws ToolFailure {
        String role = roleArgument(flags);
        AuthRoleGetRequest request = AuthRoleGetRequest.newBuilder().setRole(role).build();
        context.callAndPrintWithoutDeadline(
                flags,
                AuthGrpc.getRoleGetMethod(),
                request,
                (printer, response) -> printer.roleGet(role, response));
    }

    private void list(ParsedFlags flags) throws ToolFailure {
        flags.requireNoArguments("role list command requires no arguments");
        context.callAndPrintWithoutDeadline(
                flags,
                AuthGrpc.getRoleListMethod(),
                AuthRoleListRequest.getDefaultInstance(),
                Printer::roleList);
    }

    // ---------------------------------------------------------------- permissions

    /**
     * Creates a range from the flags and from {@code keys}, which has the key and perhaps the end
     * of the range.
     */
    private static KeyFlags.Range range(ParsedFlags flags, List<String> keys) throws ToolFailure {
        boolean isPrefix = flags.isOn("prefix");
        boolean isFromKey = flags.isOn("from-key");
        if (isPrefix && isFromKey) {
            throw ToolFailure.badArguments("--from-key and --prefix flags are mutually exclusive");
        }
        if (keys.size() > 1) {
            if (isPrefix || isFromKey) {
                throw ToolFailure.badArguments(
                        "unexpected endkey argument with --%s flag"
                                .formatted(isPrefix ? "prefix" : "from-key"));
            }
            return new KeyFlags.Range(KeyFlags.bytes(keys.get(0)), KeyFlags.bytes(keys.get(1)));
        }
        // The server requires a key, so an empty one becomes the lowest, a zero byte.
        if (keys.getFirst().isEmpty() && !isPrefix && !isFromKey) {
            return new KeyFlags.Range(KeyBytes.ZERO, ByteString.EMPTY);
        }
        return KeyFlags.Range.of(keys.getFirst(), isPrefix, isFromKey);
    }

    private void grant(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.size() < 3 || words.size() > 4) {
            throw ToolFailure.badArguments(
                    "role grant command requires role name, permission type, and key [endkey] as"
                            + " its argument");
        }
        KeyFlags.Range range = range(flags, words.subList(2, words.size()));
        Permission.Type type =
                switch (words.get(1).toUpperCase(Locale.ROOT)) {
                    case "READ" -> Permission.Type.READ;
                    case "WRITE" -> Permission.Type.WRITE;
                    case "READWRITE" -> Permission.Type.READWRITE;
                    default ->
                            throw ToolFailure.badArguments(
                                    "invalid permission type: " + words.get(1));
                };
        AuthRoleGrantPermissionRequest request =
                AuthRoleGrantPermissionRequest.newBuilder()
                        .setName(words.getFirst())
                        .setPerm(
                                Permission.newBuilder()
                                        .setPermType(type)
                                        .setKey(range.key())
                                        .setRangeEnd(range.end()))
                        .build();
        context.callAndPrintConfirmation(
                flags,
                AuthGrpc.getRoleGrantPermissionMethod(),
                request,
                "Role " + words.getFirst() + " updated");
    }

    private void revoke(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.size() < 2 || words.size() > 3) {
            throw ToolFailure.badArguments(
                    "role revoke-permission command requires role name and key [endkey] as its"
                            + " argument");
        }
        KeyFlags.Range range = range(flags, words.subList(1, words.size()));
        AuthRoleRevokePermissionRequest request =
                AuthRoleRevokePermissionRequest.newBuilder()
                        .setRole(words.getFirst())
                        .setKey(range.key())
                        .setRangeEnd(range.end())
                        .build();
        context.callAndPrintConfirmation(
                flags,
                AuthGrpc.getRoleRevokePermissionMethod(),
                request,
                "Permission of %s %s is revoked from role %s"
                        .formatted(
                                range.end().isEmpty() ? "key" : "range",
                                // Print the key as the user typed it. An empty key becomes the
                                // byte 0 in the range.
                                PermissionText.range(KeyFlags.bytes(words.get(1)), range.end()),
                                words.getFirst()));
    }
}
