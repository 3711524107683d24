package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.load.SkippedResponses;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.text.RawText;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import io.grpc.MethodDescriptor;
import java.util.List;

/** {@code plinth bench range}: measures reads of a key or a range. */
record RangeCommand(BenchContext context) {
    private static final int PAGE_KEYS = 10_000;
    private static final MethodDescriptor<RangeRequest, Boolean> RANGE =
            SkippedResponses.of(KVGrpc.getRangeMethod());
    private static final MethodDescriptor<RangeRequest, Boolean> STREAM =
            SkippedResponses.of(KVGrpc.getRangeStreamMethod());

    Command command() {
        return new Command("range key [end-range]", "Benchmark range")
                .flags(
                        Flag.unsigned(
                                "rate", 0, "Maximum range requests per second (0 is no limit)"),
                        Flag.number("total", 10_000, "Total number of range requests"),
                        consistencyFlag(),
                        Flag.number(
                                "limit",
                                0,
                                "Maximum number of results to return from range request (0 is no"
                                        + " limit)"),
                        Flag.bool("count-only", "Only returns the count of keys"),
                        Flag.bool("keys-only", "Only returns the keys"),
                        Flag.bool("prefix", "Read all keys that start with the given key"),
                        Flag.bool("stream", "Use the streaming range call"),
                        Flag.bool(
                                "paginate",
                                "Read pages of 10000 keys, all at the first one's revision"))
                .does(flags -> context.measure(flags, this::run));
    }

    static Flag consistencyFlag() {
        return Flag.text("consistency", "l", "Linearizable(l) or Serializable(s)");
    }

    /** Prints which consistency the user chose, and returns whether it is serializable. */
    static boolean printConsistencyAndIsSerializable(BenchSession session) throws ToolFailure {
        return switch (session.flags().text("consistency")) {
            case "l" -> {
                session.report().print("bench with linearizable range\n");
                yield false;
            }
            case "s" -> {
                session.report().print("bench with serializable range\n");
                yield true;
            }
            default -> throw ToolFailure.error("unknown consistency, expected l or s");
        };
    }

    private void run(BenchSession session) throws ToolFailure, InterruptedException {
        ParsedFlags flags = session.flags();
        List<String> arguments = flags.arguments();
        if (arguments.isEmpty() || arguments.size() > 2) {
            throw ToolFailure.error(
                    "range takes a key and, for more than one key, the end of the range");
        }
        if (flags.isOn("stream") && flags.isOn("paginate")) {
            throw ToolFailure.error("--stream and --paginate cannot be combined");
        }
        RangeRequest request =
                request(flags, arguments, printConsistencyAndIsSerializable(session));

        if (flags.isOn("paginate")) {
            session.measureBlocking(
                    "range",
                    (client, _) ->
                            readPages(session.connections().connection(client).client(), request));
            return;
        }
        BenchCall<RangeRequest> call =
                new BenchCall<>(flags.isOn("stream") ? STREAM : RANGE, request, /* kind= */ 0);
        session.measure("range", (_, _, _) -> call);
    }

    private static RangeRequest request(
            ParsedFlags flags, List<String> arguments, boolean isSerializable) throws ToolFailure {
        ByteString key = ByteString.copyFrom(RawText.encode(arguments.getFirst()));
        RangeRequest.Builder request =
                RangeRequest.newBuilder()
                        .setKey(key)
                        .setSerializable(isSerializable)
                        .setLimit(BenchFlags.intAtLeast(flags, "limit", /* minimum= */ 0))
                        .setCountOnly(flags.isOn("count-only"))
                        .setKeysOnly(flags.isOn("keys-only"));
        if (arguments.size() == 2) {
            if (flags.isOn("prefix")) {
                throw ToolFailure.error("--prefix cannot be combined with the end of a range");
            }
            request.setRangeEnd(ByteString.copyFrom(RawText.encode(arguments.get(1))));
        } else if (flags.isOn("prefix")) {
            request.setRangeEnd(KeyBytes.prefixEnd(key));
        }
        return request.build();
    }

    private static void readPages(EtcdClient client, RangeRequest whole) throws CallFailure {
        RangeRequest.Builder page = whole.toBuilder();
        long left = whole.getLimit() == 0 ? Long.MAX_VALUE : whole.getLimit();
        RangeResponse response;
        do {
            page.setLimit(Math.min(left, PAGE_KEYS));
            response = client.call(KVGrpc.getRangeMethod(), page.build(), /* deadline= */ null);
            left -= response.getKvsCount();
            if (response.getKvsCount() > 0) {
                // The next page starts directly after the last key.
                page.setKey(
                        response.getKvs(response.getKvsCount() - 1).getKey().concat(KeyBytes.ZERO));
            }
            if (page.getRevision() == 0) {
                page.setRevision(response.getHeader().getRevision());
            }
        } while (response.getMore() && left > 0 && response.getKvsCount() > 0);
    }
}
