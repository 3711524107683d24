package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.decode.KubernetesValue;
import dev.plinth.tools.decode.UndecodableException;
import dev.plinth.tools.print.Printer;

/** The commands {@code get}, {@code put}, {@code del} and {@code compaction}. */
record KeyCommands(CtlContext context) {
    Command getCommand() {
        return new Command("get [options] <key> [range_end]", "Gets the key or a range of keys")
                .flags(KeyFlags.GET)
                .does(this::runGet);
    }

    Command putCommand() {
        return new Command("put [options] <key> <value>", "Puts the given key into the store")
                .describe(
                        """
                        Puts the given key into the store.

                        When <value> begins with '-', <value> is interpreted as a flag.
                        Insert '--' for workaround:

                        $ put <key> -- <value>
                        $ put -- <key> <value>

                        If <value> isn't given as a command line argument and '--ignore-value' is not specified,
                        this command tries to read the value from standard input.

                        If <lease> isn't given as a command line argument and '--ignore-lease' is not specified,
                        the key is detached from any lease that it was attached to.\
                        """)
                .flags(KeyFlags.PUT)
                .does(this::runPut);
    }

    Command delCommand() {
        return new Command(
                        "del [options] <key> [range_end]",
                        "Removes the specified key or range of keys [key, range_end)")
                .flags(KeyFlags.DEL)
                .does(this::runDel);
    }

    Command compactionCommand() {
        return new Command("compaction [options] <revision>", "Compacts the event history in etcd")
                .flags(
                        Flag.bool(
                                "physical",
                                "'true' to wait for compaction to physically remove all old"
                                        + " revisions"))
                .does(this::runCompaction);
    }

    private void runGet(ParsedFlags flags) throws ToolFailure {
        RangeRequest request = KeyFlags.rangeRequest(flags);
        KeyFlags.warnOfExtraArguments(flags, context.console());
        String decoder = flags.text("decode");
        if (!decoder.isEmpty() && !decoder.equals("k8s")) {
            throw new ToolFailure(ToolFailure.BAD_FEATURE, "unknown decoder " + decoder);
        }
        context.run(
                flags,
                /* makesFewCalls= */ !flags.isOn("stream"),
                session -> {
                    RangeResponse response =
                            flags.isOn("stream")
                                    ? readStreamedRange(session, request)
                                    : session.call(KVGrpc.getRangeMethod(), request);
                    // Like etcdctl, report a failed call first and wrong flags after it.
                    if (request.getCountOnly() && !session.format().equals("fields")) {
                        throw ToolFailure.badArguments(
                                "--count-only is only for `--write-out=fields`");
                    }
                    boolean isValueOnly = flags.isOn("print-value-only");
                    if (isValueOnly && !session.format().equals("simple")) {
                        throw ToolFailure.badArguments(
                                "print-value-only is only for `--write-out=simple`");
                    }
                    Printer printer = isValueOnly ? session.valuePrinter() : session.printer();
                    printer.range(
                            flags.text("decode").isEmpty() ? response : decodeValues(response));
                });
    }

    /** Decodes the values of Kubernetes objects. Other values stay unchanged. */
    private static RangeResponse decodeValues(RangeResponse response) {
        RangeResponse.Builder readable = response.toBuilder();
        for (KeyValue.Builder pair : readable.getKvsBuilderList()) {
            pair.setValue(toJsonIfDecodable(pair.getValue()));
        }
        return readable.build();
    }

    private static ByteString toJsonIfDecodable(ByteString value) {
        try {
            return ByteString.copyFromUtf8(KubernetesValue.toJson(value.toByteArray()));
        } catch (UndecodableException _) {
            return value;
        }
    }

    /** Reads a range in pieces, and returns all of them as one response. */
    private static RangeResponse readStreamedRange(CtlSession session, RangeRequest request)
            throws CallFailure, ToolFailure {
        RangeResponse.Builder whole = RangeResponse.newBuilder();
        session.client().stream(
                KVGrpc.getRangeStreamMethod(),
                request,
                session.deadline(),
                part -> whole.mergeFrom(part.getRangeResponse()));
        return whole.build();
    }

    private void runPut(ParsedFlags flags) throws ToolFailure {
        PutRequest request = KeyFlags.putRequest(flags, context.console().in());
        KeyFlags.warnOfExtraArguments(flags, context.console());
        context.callAndPrint(flags, KVGrpc.getPutMethod(), request, Printer::put);
    }

    private void runDel(ParsedFlags flags) throws ToolFailure {
        DeleteRangeRequest request = KeyFlags.deleteRequest(flags, context.console());
        context.callAndPrint(flags, KVGrpc.getDeleteRangeMethod(), request, Printer::delete);
    }

    private void runCompaction(ParsedFlags flags) throws ToolFailure {
        long revision;
        try {
            revision =
                    Numbers.parseDecimal(flags.onlyArgument("compaction command needs 1 argument"));
        } catch (CommandFailure e) {
            throw ToolFailure.of(e);
        }
        CompactionRequest request =
                CompactionRequest.newBuilder()
                        .setRevision(revision)
                        .setPhysical(flags.isOn("physical"))
                        .build();
        context.runUnary(
                flags,
                session -> {
                    // A physical compaction ends when all old revisions are deleted, which may
                    // take long.
                    if (flags.isOn("physical")) {
                        session.callWithoutDeadline(KVGrpc.getCompactMethod(), request);
                    } else {
                        session.call(KVGrpc.getCompactMethod(), request);
                    }
                    session.console().println("compacted revision " + revision);
                });
    }
}
