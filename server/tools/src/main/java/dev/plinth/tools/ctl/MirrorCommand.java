package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.Credentials;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.client.Watch;
import dev.plinth.tools.client.WatchUpdate;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * The command {@code make-mirror}: copies the keys below a prefix to another cluster, and then
 * copies every change.
 */
record MirrorCommand(CtlContext context) {
    private static final int PAGE_KEYS = 1000;
    private static final long REPORT_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    Command command() {
        return new Command(
                        "make-mirror [options] <destination>",
                        "Makes a mirror at the destination etcd cluster")
                .flags(
                        Flag.text("prefix", "", "Key-value prefix to mirror"),
                        Flag.number("rev", 0, "Specify the kv revision to start to mirror"),
                        Flag.text(
                                "dest-prefix",
                                "",
                                "destination prefix to mirror a prefix to a different prefix in"
                                        + " the destination cluster"),
                        Flag.bool(
                                "no-dest-prefix",
                                "mirror key-values to the root of the destination cluster"),
                        Flag.number(
                                "max-txn-ops",
                                128,
                                "Maximum number of operations permitted in a transaction during"
                                        + " syncing updates."),
                        Flag.text(
                                "dest-cert",
                                "",
                                "Identify secure client using this TLS certificate file for the"
                                        + " destination cluster"),
                        Flag.text("dest-key", "", "Identify secure client using this TLS key file"),
                        Flag.text(
                                "dest-cacert",
                                "",
                                "Verify certificates of TLS enabled secure servers using this CA"
                                        + " bundle"),
                        Flag.bool(
                                "dest-insecure-transport",
                                true,
                                "Disable transport security for client connections"),
                        Flag.text(
                                "dest-user",
                                "",
                                "Destination username[:password] for authentication (prompt if"
                                        + " password is not supplied)"),
                        Flag.text("dest-password", "", "Destination password for authentication"))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        String endpoint = flags.onlyArgument("make-mirror takes one destination argument");
        if (flags.isOn("no-dest-prefix") && !flags.text("dest-prefix").isEmpty()) {
            throw ToolFailure.badArguments(
                    "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose"
                            + " one");
        }
        context.runStreaming(
                flags,
                session -> {
                    try (EtcdClient destination = connectToDestination(endpoint, flags, session)) {
                        context.signals().exitImmediatelyOnSignal();
                        new Mirror(session, destination, flags).run();
                    }
                });
    }

    private EtcdClient connectToDestination(String endpoint, ParsedFlags flags, CtlSession session)
            throws ToolFailure, CallFailure {
        TlsFiles tls = GlobalFlags.tls(flags, "dest-");
        try {
            Credentials credentials =
                    Credentials.of(
                            flags.text("dest-user"),
                            flags.text("dest-password"),
                            context.console());
            return EtcdClient.connect(
                    session.client()
                            .settings()
                            .withEndpoints(List.of(endpoint))
                            .withIdentity(tls, credentials.user(), credentials.password()));
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
    }

    /** Copies from one cluster to the other. */
    private static final class Mirror {
        private final CtlSession source;
        private final EtcdClient destination;
        private final ByteString prefix;
        private final ByteString destinationPrefix;

        /**
         * At the start, the destination has all changes up to this revision. 0 to copy all keys
         * first.
         */
        private final long resumeAfterRevision;

        private final int operationsMax;
        private long copiedCount;
        private long reportAtNanos = System.nanoTime() + REPORT_INTERVAL_NANOS;

        Mirror(CtlSession source, EtcdClient destination, ParsedFlags flags) {
            this.source = source;
            this.destination = destination;
            this.prefix = KeyFlags.bytes(flags.text("prefix"));
            // Keep the prefix unless a flag changes it. This differs from etcdctl, which drops the
            // prefix with --rev, and so overwrites other keys.
            String destPrefix = flags.text("dest-prefix");
            this.destinationPrefix =
                    destPrefix.isEmpty() && !flags.isOn("no-dest-prefix")
                            ? prefix
                            : KeyFlags.bytes(destPrefix);
            // --rev is the first revision to copy.
            this.resumeAfterRevision = Math.max(0, flags.number("rev") - 1);
            this.operationsMax = Math.clamp(flags.number("max-txn-ops"), 1, 1 << 20);
        }

        void run() throws CallFailure, ToolFailure, InterruptedException {
            long revision = resumeAfterRevision == 0 ? copyAllKeys() : resumeAfterRevision;
            KeyFlags.Range range = range();
            WatchCreateRequest request =
                    WatchCreateRequest.newBuilder()
                            .setKey(range.key())
                            .setRangeEnd(range.end())
                            .setStartRevision(revision + 1)
                            .build();
            BlockingQueue<WatchUpdate> updates = new LinkedBlockingQueue<>();
            try (Watch _ =
                    Watch.start(
                            source.client(), request, /* requiresLeader= */ false, updates::add)) {
                while (true) {
                    WatchUpdate update =
                            updates.poll(
                                    Math.max(0, reportAtNanos - System.nanoTime()),
                                    TimeUnit.NANOSECONDS);
                    switch (update) {
                        case WatchUpdate.Received received -> copyEvents(received.response());
                        case WatchUpdate.Ended ended -> throw ToolFailure.error(ended.reason());
                        case null -> {} // nothing has changed, but a report is due
                    }
                    reportIfDue();
                }
            }
        }

        private KeyFlags.Range range() {
            return prefix.isEmpty()
                    ? new KeyFlags.Range(KeyBytes.ZERO, KeyBytes.ZERO)
                    : new KeyFlags.Range(prefix, KeyBytes.prefixEnd(prefix));
        }

        /** Copies all keys in pages, as of one revision. Returns that revision. */
        private long copyAllKeys() throws CallFailure {
            KeyFlags.Range range = range();
            RangeRequest.Builder page =
                    RangeRequest.newBuilder()
                            .setKey(range.key())
                            .setRangeEnd(range.end())
                            .setLimit(PAGE_KEYS);
            boolean hasMore = true;
            while (hasMore) {
                RangeResponse response =
                        source.callWithoutDeadline(KVGrpc.getRangeMethod(), page.build());
                if (page.getRevision() == 0) {
                    page.setRevision(response.getHeader().getRevision());
                }
                for (KeyValue pair : response.getKvsList()) {
                    destination.call(KVGrpc.getPutMethod(), putRequest(pair), /* deadline= */ null);
                    copiedCount++;
                    reportIfDue();
                }
                hasMore = response.getMore() && response.getKvsCount() > 0;
                if (hasMore) {
                    ByteString last = response.getKvs(response.getKvsCount() - 1).getKey();
                    page.setKey(last.concat(KeyBytes.ZERO));
                }
            }
            return page.getRevision();
        }

        private PutRequest putRequest(KeyValue pair) {
            return PutRequest.newBuilder()
                    .setKey(destinationKey(pair.getKey()))
                    .setValue(pair.getValue())
                    .build();
        }

        /** Replaces the source's prefix in a key with the destination's. */
        private ByteString destinationKey(ByteString key) {
            return key.startsWith(prefix)
                    ? destinationPrefix.concat(key.substring(prefix.size()))
                    : key;
        }

        /**
         * Copies each revision's events in one transaction, or in several if there are too many.
         */
        private void copyEvents(WatchResponse response) throws CallFailure {
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            long lastRevision = 0;
            for (Event event : response.getEventsList()) {
                long revision = event.getKv().getModRevision();
                boolean startsNewRevision = lastRevision != 0 && revision > lastRevision;
                if (startsNewRevision || txn.getSuccessCount() == operationsMax) {
                    commit(txn);
                }
                lastRevision = revision;
                txn.addSuccess(operation(event));
                copiedCount++;
            }
            commit(txn);
        }

        private RequestOp operation(Event event) {
            RequestOp.Builder operation = RequestOp.newBuilder();
            return switch (event.getType()) {
                case PUT -> operation.setRequestPut(putRequest(event.getKv())).build();
                case DELETE, UNRECOGNIZED -> // the protocol has no third type
                        operation
                                .setRequestDeleteRange(
                                        DeleteRangeRequest.newBuilder()
                                                .setKey(destinationKey(event.getKv().getKey())))
                                .build();
            };
        }

        /** Sends the transaction unless it is empty, and clears the builder. */
        private void commit(TxnRequest.Builder txn) throws CallFailure {
            if (txn.getSuccessCount() > 0) {
                destination.call(KVGrpc.getTxnMethod(), txn.build(), /* deadline= */ null);
                txn.clear();
            }
        }

        /** Prints the number of keys and events copied so far, every 30 seconds. */
        private void reportIfDue() {
            if (System.nanoTime() - reportAtNanos >= 0) {
                reportAtNanos += REPORT_INTERVAL_NANOS;
                source.console().println(Long.toString(copiedCount));
                source.console().flush();
            }
        }
    }
}
