package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoNumbers;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.load.SkippedResponses;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.text.RawText;
import dev.plinth.tools.load.LoadRun;
import io.grpc.MethodDescriptor;
import java.util.Locale;
import java.util.SplittableRandom;

/**
 * {@code plinth bench txn-put} and {@code txn-mixed}: measure transactions that write, and a mix of
 * reading and writing ones.
 */
record TxnCommands(BenchContext context) {
    /** The kinds of calls in the mix, which are reported separately. */
    private static final int READ = 0;

    private static final int WRITE = 1;

    private static final MethodDescriptor<TxnRequest, Boolean> TXN =
            SkippedResponses.of(KVGrpc.getTxnMethod());

    /** The writes of both commands. */
    private record Writes(int keyBytes, ByteString value, int operations, int keySpaceSize) {
        static Writes of(ParsedFlags flags) throws ToolFailure {
            int operations = BenchFlags.intAtLeast(flags, "txn-ops", /* minimum= */ 1);
            int keySpaceSize = BenchFlags.intAtLeast(flags, "key-space-size", /* minimum= */ 1);
            if (operations > keySpaceSize) {
                throw ToolFailure.error(
                        String.format(
                                Locale.ROOT,
                                "expected --txn-ops no larger than --key-space-size, got txn-ops(%d) key-space-size(%d)",
                                operations,
                                keySpaceSize));
            }
            return new Writes(
                    BenchFlags.intAtLeast(flags, "key-size", /* minimum= */ 1),
                    KeysAndValues.randomValue(
                            BenchFlags.intAtLeast(flags, "val-size", /* minimum= */ 0),
                            new SplittableRandom()),
                    operations,
                    keySpaceSize);
        }

        /**
         * Creates a transaction that puts keys with consecutive numbers, beginning with {@code
         * firstKey}.
         */
        BenchCall<TxnRequest> call(long firstKey, int kind) {
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            for (int i = 0; i < operations; i++) {
                ByteString key = KeysAndValues.key((firstKey + i) % keySpaceSize, keyBytes);
                PutRequest.Builder put = PutRequest.newBuilder().setKey(key).setValue(value);
                txn.addSuccess(RequestOp.newBuilder().setRequestPut(put));
            }
            return new BenchCall<>(TXN, txn.build(), kind);
        }
    }

    private static Command withWriteFlags(Command command) {
        return command.flags(
                Flag.number("key-size", 8, "Key size of txn put"),
                Flag.number("val-size", 8, "Value size of txn put"),
                Flag.number("txn-ops", 1, "Number of puts per txn"),
                Flag.unsigned("rate", 0, "Maximum txns per second (0 is no limit)"),
                Flag.number("total", 10_000, "Total number of txn requests"),
                Flag.number("key-space-size", 1, "Maximum possible keys"));
    }

    // ---------------------------------------------------------------- txn-put

    Command putCommand() {
        return withWriteFlags(new Command("txn-put", "Benchmark txn-put"))
                .does(flags -> context.measure(flags, TxnCommands::runPut));
    }

    private static void runPut(BenchSession session) throws ToolFailure, InterruptedException {
        Writes writes = Writes.of(session.flags());
        session.measure(
                "txn-put",
                (_, number, _) -> writes.call(number * writes.operations(), /* kind= */ 0));
    }

    // ---------------------------------------------------------------- txn-mixed

    Command mixedCommand() {
        return withWriteFlags(
                        new Command(
                                "txn-mixed key [end-range]",
                                "Benchmark a mixed load of txn-put & txn-range."))
                .flags(
                        Flag.text(
                                "end-key",
                                "",
                                "Read operation range end key. By default, we do full range query with the default limit of 1000."),
                        Flag.number("limit", 1000, "Read operation range result limit"),
                        RangeCommand.consistencyFlag(),
                        Flag.text("rw-ratio", "1", "Read/write ops ratio"))
                .does(flags -> context.measure(flags, TxnCommands::runMixed));
    }

    private static void runMixed(BenchSession session) throws ToolFailure, InterruptedException {
        ParsedFlags flags = session.flags();
        Writes writes = Writes.of(flags);
        BenchCall<TxnRequest> read = readCall(session);
        double ratio = parseRatio(flags.text("rw-ratio"));
        double readShare = ratio / (1 + ratio);
        LoadRun run =
                session.start(
                        BenchFlags.intAtLeast(flags, "total", /* minimum= */ 1),
                        session.pace(),
                        (_, _, random) ->
                                random.nextDouble() < readShare
                                        ? read
                                        : writes.call(
                                                random.nextInt(writes.keySpaceSize()), WRITE));
        // await() returns the result of kind 0, which is READ.
        Section reads = new Section("reads", run.await(session.progress()));
        Section written = new Section("writes", run.result(WRITE));
        session.report().add("Total Read Ops: " + reads.latencies().count() + "\nDetails:", reads);
        session.report()
                .add("\nTotal Write Ops: " + written.latencies().count() + "\nDetails:", written);
    }

    private static double parseRatio(String text) throws ToolFailure {
        try {
            double ratio = GoNumbers.parseFloat(text);
            if (ratio >= 0 && Double.isFinite(ratio)) {
                return ratio;
            }
        } catch (CommandFailure e) {
            throw ToolFailure.error("--rw-ratio: " + e.getMessage());
        }
        throw ToolFailure.error("expected --rw-ratio of at least 0, got (" + text + ")");
    }

    /** A range read in a transaction. Reads all keys if the user named none. */
    private static BenchCall<TxnRequest> readCall(BenchSession session) throws ToolFailure {
        ParsedFlags flags = session.flags();
        if (flags.arguments().size() > 1) {
            throw ToolFailure.error("txn-mixed accepts one key at most; use --end-key for a range");
        }
        boolean isSerializable = RangeCommand.printConsistencyAndIsSerializable(session);
        boolean readsAllKeys = flags.arguments().isEmpty();
        String end = flags.text("end-key");
        RangeRequest.Builder range =
                RangeRequest.newBuilder()
                        .setKey(
                                readsAllKeys
                                        ? KeyBytes.ZERO
                                        : ByteString.copyFrom(
                                                RawText.encode(flags.arguments().getFirst())))
                        .setLimit(BenchFlags.intAtLeast(flags, "limit", /* minimum= */ 0))
                        .setSerializable(isSerializable);
        if (!end.isEmpty()) {
            range.setRangeEnd(ByteString.copyFrom(RawText.encode(end)));
        } else if (readsAllKeys) {
            range.setRangeEnd(KeyBytes.ZERO);
        }
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestRange(range))
                        .build();
        return new BenchCall<>(TXN, txn, READ);
    }
}
