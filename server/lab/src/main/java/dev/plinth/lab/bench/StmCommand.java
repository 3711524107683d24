package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.api.v3lockpb.UnlockRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.client.recipes.Isolation;
import dev.plinth.client.recipes.Stm;
import dev.plinth.server.locks.ContenderQueue;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.client.LeaseSession;
import dev.plinth.tools.client.QueueStore;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.random.RandomGenerator;

/**
 * {@code bench stm}: measures transactions in the style of software transactional memory (STM). A
 * client reads and writes some keys, and starts again if another client has changed them.
 */
record StmCommand(BenchContext context) {
    private static final int KEY_BYTES = 16;
    private static final int PERCENT = 100;
    private static final ByteString LOCK = ByteString.copyFromUtf8("stmlock");

    /** Makes {@link LeaseSession#begin} choose its default time to live. */
    private static final long DEFAULT_TTL = 0;

    /** An additional lock around each transaction. */
    private enum LockMechanism {
        /** None: the transactions alone handle conflicts. */
        STM,
        /** A lock that clients build from keys and leases. */
        LOCK_CLIENT,
        /** The server's lock service. */
        LOCK_RPC
    }

    /** Keeps the transactions of different clients from running at the same time. */
    @FunctionalInterface
    private interface Guard {
        /** Locks, and returns a handle that unlocks. */
        Release lock() throws CallFailure, InterruptedException;
    }

    @FunctionalInterface
    private interface Release {
        void unlock() throws CallFailure;
    }

    /**
     * What each transaction does.
     *
     * @param totalKeys number of keys to choose from
     * @param keysPerTxn how many of them a transaction reads
     * @param writes how many of those it also writes
     */
    private record Load(int totalKeys, int keysPerTxn, int writes, int valueBytes) {
        static Load of(ParsedFlags flags) throws ToolFailure {
            int totalKeys = BenchFlags.intAtLeast(flags, "keys", /* minimum= */ 1);
            long percent = flags.number("txn-wr-percent");
            if (percent < 0 || percent > PERCENT) {
                throw ToolFailure.error(
                        "expected [0, 100] --txn-wr-percent, got (" + percent + ")");
            }
            long keysPerTxn = flags.number("keys-per-txn");
            if (keysPerTxn < 0 || keysPerTxn > totalKeys) {
                throw ToolFailure.error(
                        String.format(
                                Locale.ROOT,
                                "expected --keys-per-txn between 0 and %d, got (%d)",
                                totalKeys,
                                keysPerTxn));
            }
            return new Load(
                    totalKeys,
                    (int) keysPerTxn,
                    (int) (keysPerTxn * percent / PERCENT),
                    BenchFlags.intAtLeast(flags, "val-size", /* minimum= */ 0));
        }

        Set<Bytes> randomKeys(RandomGenerator random) {
            Set<Bytes> drawn = new HashSet<>();
            while (drawn.size() < keysPerTxn) {
                drawn.add(bytes(KeysAndValues.key(random.nextInt(totalKeys), KEY_BYTES)));
            }
            return drawn;
        }
    }

    Command command() {
        return new Command("stm", "Benchmark STM")
                .flags(
                        Flag.text(
                                "isolation",
                                "r",
                                "Read Committed (c), Repeatable Reads (r), Serializable (s), or"
                                        + " Snapshot (ss)"),
                        Flag.number("keys", 1, "Total unique keys accessible by the benchmark"),
                        Flag.number("total", 10_000, "Total number of completed STM transactions"),
                        Flag.number("keys-per-txn", 1, "Number of keys to access per transaction"),
                        Flag.number(
                                "txn-wr-percent",
                                50,
                                "Percentage of keys to overwrite per transaction"),
                        Flag.text(
                                "stm-locker",
                                "stm",
                                "Wrap STM transaction with a custom locking mechanism (stm,"
                                        + " lock-client, lock-rpc)"),
                        Flag.number("val-size", 8, "Value size of each STM put request"),
                        Flag.unsigned(
                                "rate", 0, "Maximum STM transactions per second (0 is no limit)"))
                .does(flags -> context.measure(flags, StmCommand::run));
    }

    private static void run(BenchSession session)
            throws ToolFailure, CallFailure, InterruptedException {
        ParsedFlags flags = session.flags();
        Load load = Load.of(flags);
        Isolation isolation = isolation(flags.text("isolation"));
        LockMechanism mechanism = lockMechanism(flags.text("stm-locker"));
        List<LeaseSession> leases = new ArrayList<>();
        // The transactions use these clients, and the locks use the session's connections.
        List<PlinthClient> stmClients = new ArrayList<>();
        try {
            List<String> endpoints = session.settings().endpoints();
            for (int i = 0; i < BenchFlags.intAtLeast(flags, "conns", /* minimum= */ 1); i++) {
                stmClients.add(connect(session.settings(), endpoints.get(i % endpoints.size())));
                // Opens the connection in advance, so that no measured call has to.
                var _ = stmClients.getLast().maintenance().status();
            }
            List<Guard> guards = new ArrayList<>();
            for (int i = 0; i < session.clientCount(); i++) {
                guards.add(guard(mechanism, session.connections().connection(i).client(), leases));
            }
            session.measureBlocking(
                    "stm",
                    (client, _) -> {
                        Release release = guards.get(client).lock();
                        try {
                            transact(
                                    new Stm(stmClients.get(client % stmClients.size()), isolation),
                                    load);
                        } catch (EtcdException e) {
                            throw failure(e);
                        } finally {
                            release.unlock();
                        }
                    });
        } catch (EtcdException e) {
            throw failure(e);
        } finally {
            leases.forEach(LeaseSession::close);
            stmClients.forEach(PlinthClient::close);
        }
    }

    private static CallFailure failure(EtcdException e) {
        return CallFailure.local(String.valueOf(e.getMessage()));
    }

    /**
     * Creates a {@link PlinthClient}, because {@link Stm} cannot use the session's {@link
     * EtcdClient}.
     */
    private static PlinthClient connect(ClientSettings settings, String endpoint) {
        PlinthClient.Builder client =
                PlinthClient.builder(endpoint)
                        .checksHealth(false)
                        .sendBytesMax(Integer.MAX_VALUE)
                        .executor(Runnable::run);
        TlsFiles tls = settings.tls();
        if (tls != null) {
            client.tls(
                    new TlsConfig(
                            tls.authorities(),
                            tls.certificate(),
                            tls.key(),
                            /* serverName= */ null,
                            /* skipsVerification= */ false));
        }
        if (!settings.password().isEmpty()) {
            client.user(settings.user(), settings.password().toCharArray());
        }
        return client.build();
    }

    private static Isolation isolation(String name) throws ToolFailure {
        return switch (name) {
            case "c" -> Isolation.READ_COMMITTED;
            case "r" -> Isolation.REPEATABLE_READS;
            case "s" -> Isolation.SERIALIZABLE;
            case "ss" -> Isolation.SERIALIZABLE_SNAPSHOT;
            default -> throw ToolFailure.error("unexpected --isolation \"" + name + "\"");
        };
    }

    private static LockMechanism lockMechanism(String name) throws ToolFailure {
        return switch (name) {
            case "stm" -> LockMechanism.STM;
            case "lock-client" -> LockMechanism.LOCK_CLIENT;
            case "lock-rpc" -> LockMechanism.LOCK_RPC;
            default -> throw ToolFailure.error("unexpected stm locker \"" + name + "\"");
        };
    }

    /**
     * Creates a client's guard. If that needs a lease, adds the lease to {@code leases}, which the
     * caller closes.
     */
    private static Guard guard(
            LockMechanism mechanism, EtcdClient client, List<LeaseSession> leases)
            throws CallFailure {
        if (mechanism == LockMechanism.STM) {
            // Neither locking nor unlocking does anything.
            return () -> () -> {};
        }
        LeaseSession lease = LeaseSession.begin(client, DEFAULT_TTL);
        leases.add(lease);
        return mechanism == LockMechanism.LOCK_CLIENT
                ? () -> {
                    ContenderQueue<CallFailure> queue = QueueStore.queue(client, LOCK);
                    ContenderQueue.Entry entry = queue.enter(lease.lease(), ByteString.EMPTY);
                    if (!entry.isFirst() && queue.awaitTurn(entry.place()) == null) {
                        throw CallFailure.local("mutex: session is expired");
                    }
                    return () -> queue.leave(entry.place());
                }
                : () -> {
                    LockRequest request =
                            LockRequest.newBuilder().setName(LOCK).setLease(lease.lease()).build();
                    ByteString key =
                            client.call(LockGrpc.getLockMethod(), request, /* deadline= */ null)
                                    .getKey();
                    UnlockRequest unlock = UnlockRequest.newBuilder().setKey(key).build();
                    return () ->
                            client.call(LockGrpc.getUnlockMethod(), unlock, /* deadline= */ null);
                };
    }

    private static void transact(Stm stm, Load load) {
        RandomGenerator random = ThreadLocalRandom.current();
        Set<Bytes> keys = load.randomKeys(random);
        var _ =
                stm.transact(transaction -> {
                    int writesLeft = load.writes();
                    for (Bytes key : keys) {
                        var _ = transaction.get(key);
                        if (writesLeft-- > 0) {
                            transaction.put(
                                    key,
                                    bytes(KeysAndValues.randomValue(load.valueBytes(), random)));
                        }
                    }
                    return keys;
                });
    }

    private static Bytes bytes(ByteString bytes) {
        return Bytes.copyOf(bytes.toByteArray());
    }
}
