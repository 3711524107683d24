package dev.plinth.lab.kubernetes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Delete;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import dev.plinth.client.Kv;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchItem;
import dev.plinth.client.WatchSignal;
import dev.plinth.lab.kubernetes.RequestTimes.Kind;
import dev.plinth.tools.load.LoadPace;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.Clock;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The load that the API servers of a busy Kubernetes cluster put on etcd:
 *
 * <pre>
 * each node         10 pods; renews its lease every 10 s, reports its status every 5 min
 * each second, per  one pod is created, bound, started and ready;
 *   50 nodes        an old one is marked as deleted, ends and is removed;
 *                   four events are written;
 *                   a controller asks for a consistent list, which needs the current revision
 * the cluster       three API servers watch everything, and list all keys every minute;
 *                   every 20 s, one of them lists all pods;
 *                   further clients each watch all changes with a single watch
 * </pre>
 *
 * <p>One thread uses this object; the requests run in virtual threads.
 */
public final class ClusterLoad implements AutoCloseable {
    private static final int API_SERVERS = 3;
    private static final int PODS_PER_NODE = 10;
    private static final int NODES_PER_POD_REPLACEMENT = 50;
    private static final int LEASE_RENEWAL_SECONDS = 10;
    private static final int STATUS_SECONDS = 300;
    private static final double LISTS_PER_SECOND = 0.05;
    private static final double KEY_LIST_SECONDS = 60;
    private static final int EVENTS_PER_POD = 4;
    private static final int LOADERS = 64;
    private static final int FILL_ATTEMPTS = 5;

    private static final long NO_LEASE = 0;

    // Typical sizes of objects with their managed fields.
    private static final int LEASE_BYTES = 500;
    private static final int NODE_BYTES = 12_000;
    private static final int POD_BYTES = 6_000;
    private static final int EVENT_BYTES = 800;

    private static final Bytes EVERYTHING = Bytes.of("/registry/");
    private static final Bytes LEASES = Bytes.of("/registry/leases/kube-node-lease/");
    private static final Bytes NODES = Bytes.of("/registry/minions/");
    private static final Bytes PODS = Bytes.of("/registry/pods/");
    private static final Bytes EVENT_KEYS = Bytes.of("/registry/events/");
    private static final List<Bytes> RESOURCE_PREFIXES = List.of(LEASES, NODES, PODS, EVENT_KEYS);

    private final Clock clock;
    private final int nodes;

    /** Random bytes for the values of all objects. */
    private final byte[] padding = new byte[NODE_BYTES];

    private final List<ApiServer> servers = new ArrayList<>();
    private final List<PlinthClient> fullWatchers = new ArrayList<>();
    private final ExecutorService watchThreads = Executors.newVirtualThreadPerTaskExecutor();
    private final AtomicLong serverCounter = new AtomicLong();
    private final AtomicLong lastPodNumber = new AtomicLong();

    /**
     * The last revision of each node's lease, which is a Kubernetes object and not a lease of etcd.
     */
    private final AtomicLongArray leaseRevisions;

    /** The last revision of each node's status. */
    private final AtomicLongArray statusRevisions;

    /**
     * The cluster has a fixed number of <em>slots</em> for pods, and a new pod takes the slot of
     * the pod that it replaces. This array has the number of the pod in each slot; 0 before the
     * slot is filled.
     */
    private final AtomicLongArray podBySlot;

    /** The last revision of the pod in each slot. */
    private final AtomicLongArray podRevisions;

    private volatile RequestTimes times;

    /**
     * One kind of request, which starts at a steady rate. The call gets the request's number and
     * its planned start time. It runs in a virtual thread, so it may block.
     */
    private record Task(double perSecond, LoadRun.OpenLoopCall call) {}

    private record ApiServer(
            PlinthClient client,
            ObjectStorage storage,
            EventLeases eventLeases,
            HistoryCompactor compactor) {}

    /**
     * Connects the API servers.
     *
     * @param fullWatchers how many clients watch all changes, besides the API servers
     * @param connect creates a client of the cluster under test; this object closes it
     */
    public ClusterLoad(
            Clock clock,
            RandomGenerator random,
            int nodes,
            int fullWatchers,
            Supplier<PlinthClient> connect) {
        this.clock = clock;
        this.nodes = nodes;
        this.times = new RequestTimes(clock);
        this.leaseRevisions = new AtomicLongArray(nodes);
        this.statusRevisions = new AtomicLongArray(nodes);
        this.podBySlot = new AtomicLongArray(nodes * PODS_PER_NODE);
        this.podRevisions = new AtomicLongArray(nodes * PODS_PER_NODE);
        random.nextBytes(padding);
        Stream.generate(connect).limit(fullWatchers).forEach(this.fullWatchers::add);
        for (int i = 0; i < API_SERVERS; i++) {
            PlinthClient client = connect.get();
            servers.add(
                    new ApiServer(
                            client,
                            new ObjectStorage(client),
                            new EventLeases(
                                    client,
                                    () -> Instant.ofEpochMilli(clock.wallMillis()),
                                    Duration.ofHours(1)),
                            new HistoryCompactor(client)));
        }
    }

    /** Returns the API servers in turn. */
    private ApiServer nextApiServer() {
        return servers.get((int) (serverCounter.getAndIncrement() % API_SERVERS));
    }

    /**
     * Makes the value of an object. It begins with the current time, from which watchers compute
     * the delay of its event.
     */
    private Bytes newValue(int bytes) {
        ByteBuffer object = ByteBuffer.wrap(new byte[bytes]);
        object.putLong(clock.monotonicNanos());
        object.put(padding, 0, bytes - Long.BYTES);
        return Bytes.copyOf(object.array());
    }

    private static String nameOf(long pod) {
        return "namespace-" + pod % 100 + "/pod-" + pod;
    }

    private static Bytes podKey(long number) {
        return PODS.concat(nameOf(number));
    }

    /**
     * Creates all nodes and pods and starts the watches. Call it before the first {@link #run}.
     *
     * @throws EtcdException if a node or pod could not be created
     */
    public void fill() throws InterruptedException {
        AtomicReference<@Nullable EtcdException> failure = new AtomicReference<>();
        LoadRun.BlockingCall loader =
                (_, slot) -> {
                    try {
                        fillSlotWithRetries((int) slot);
                    } catch (EtcdException e) {
                        failure.compareAndSet(null, e);
                    }
                };
        new LoadRun(clock, LoadPace.UNLIMITED, LOADERS, podBySlot.length())
                .startBlocking(loader)
                .await();
        EtcdException first = failure.get();
        if (first != null) {
            throw first;
        }
        for (ApiServer server : servers) {
            for (Bytes prefix : RESOURCE_PREFIXES) {
                watchThreads.execute(() -> watchUntilClosed(server.storage(), prefix));
            }
        }
        for (PlinthClient client : fullWatchers) {
            watchThreads.execute(() -> watchUntilClosed(new ObjectStorage(client), EVERYTHING));
        }
    }

    /** Retries, because a server that has just started may take too long for the first requests. */
    private void fillSlotWithRetries(int slot) {
        for (int attempt = 1; attempt < FILL_ATTEMPTS; attempt++) {
            try {
                fillSlot(slot);
                return;
            } catch (EtcdException.OutcomeUnknown | EtcdException.Unavailable _) {
                // Retrying is safe: create() accepts an object that exists already.
            }
        }
        fillSlot(slot);
    }

    /**
     * Creates the pod of a slot. If a node has the same number as the slot, also creates that node
     * and its lease.
     */
    private void fillSlot(int slot) {
        ObjectStorage storage = nextApiServer().storage();
        if (slot < nodes) {
            leaseRevisions.set(slot, create(storage, LEASES.concat("node-" + slot), LEASE_BYTES));
            statusRevisions.set(slot, create(storage, NODES.concat("node-" + slot), NODE_BYTES));
        }
        if (podBySlot.get(slot) == 0) {
            podBySlot.set(slot, lastPodNumber.incrementAndGet());
        }
        podRevisions.set(slot, create(storage, podKey(podBySlot.get(slot)), POD_BYTES));
    }

    /** Creates an object unless it exists already, and returns its revision. */
    private long create(ObjectStorage storage, Bytes key, int bytes) {
        ObjectStorage.Outcome outcome = storage.create(key, newValue(bytes), NO_LEASE);
        return outcome.current().map(KeyValue::modRevision).orElse(outcome.revision());
    }

    /**
     * Watches all changes from now on. If the watch fails, a new one starts at the revision that is
     * current then.
     */
    private void watchUntilClosed(ObjectStorage storage, Bytes prefix) {
        while (true) {
            try (WatchCursor watch =
                    storage.watch(prefix, storage.list(prefix, /* limit= */ 1).revision())) {
                while (true) {
                    if (watch.next() instanceof WatchSignal.Batch batch) {
                        recordDelays(batch.items());
                    }
                }
            } catch (EtcdException.Cancelled _) {
                return;
            } catch (EtcdException _) {
                times.countFailure();
            }
        }
    }

    /**
     * Records how long each put took to reach this watcher. Each value begins with the time of its
     * put.
     */
    private void recordDelays(List<WatchItem> changes) {
        long now = clock.monotonicNanos();
        for (WatchItem change : changes) {
            if (change instanceof WatchItem.Put put) {
                times.record(Kind.EVENT, put.now().value().asByteBuffer().getLong(), now);
            }
        }
    }

    /** Generates the load for {@code seconds}, and returns when all requests have ended. */
    public RequestTimes run(int seconds) throws InterruptedException {
        RequestTimes measured = new RequestTimes(clock);
        times = measured;
        long end = clock.monotonicNanos() + TimeUnit.SECONDS.toNanos(seconds);
        double podsPerSecond = (double) nodes / NODES_PER_POD_REPLACEMENT;
        List<Task> tasks =
                List.of(
                        new Task(
                                (double) nodes / LEASE_RENEWAL_SECONDS,
                                (requestNumber, due) ->
                                        updateNode(
                                                Kind.NODE_LEASE,
                                                due,
                                                LEASES,
                                                leaseRevisions,
                                                requestNumber,
                                                LEASE_BYTES)),
                        new Task(
                                (double) nodes / STATUS_SECONDS,
                                (requestNumber, due) ->
                                        updateNode(
                                                Kind.NODE_STATUS,
                                                due,
                                                NODES,
                                                statusRevisions,
                                                requestNumber,
                                                NODE_BYTES)),
                        new Task(
                                podsPerSecond,
                                (n, due) -> replacePod(due, (int) (n % podBySlot.length()))),
                        new Task(
                                podsPerSecond,
                                (_, due) ->
                                        times.runAndRecord(
                                                Kind.REVISION,
                                                due,
                                                () ->
                                                        nextApiServer()
                                                                .storage()
                                                                .list(PODS, /* limit= */ 1))),
                        new Task(LISTS_PER_SECOND, (_, due) -> listAllPods(due)),
                        new Task(
                                API_SERVERS * RESOURCE_PREFIXES.size() / KEY_LIST_SECONDS,
                                this::listKeys));
        try (ExecutorService work = Executors.newVirtualThreadPerTaskExecutor();
                ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor()) {
            List<LoadRun> runs = new ArrayList<>();
            for (Task task : tasks) {
                long total = (long) Math.ceil(task.perSecond() * seconds);
                runs.add(
                        LoadRun.startOpenLoop(
                                clock,
                                timer,
                                task.perSecond(),
                                total,
                                (n, due) -> work.execute(() -> task.call().start(n, due))));
            }
            for (LoadRun run : runs) {
                run.await();
            }
            TimeUnit.NANOSECONDS.sleep(end - clock.monotonicNanos());
        }
        return measured;
    }

    /** Updates the lease or the status of the next node, as its kubelet would. */
    private void updateNode(
            Kind kind,
            long dueNanos,
            Bytes prefix,
            AtomicLongArray revisions,
            long requestNumber,
            int bytes) {
        int node = (int) (requestNumber % nodes);
        Bytes key = prefix.concat("node-" + node);
        times.runAndRecord(
                kind,
                dueNanos,
                () -> revisions.set(node, update(key, revisions.get(node), newValue(bytes))));
    }

    /**
     * Updates an object, and tries again if it has changed since {@code modRevision}. Returns its
     * new revision.
     */
    private long update(Bytes key, long modRevision, Bytes value) {
        ObjectStorage storage = nextApiServer().storage();
        ObjectStorage.Outcome outcome = storage.update(key, modRevision, value);
        while (!outcome.succeeded()) {
            long currentRevision = outcome.current().map(KeyValue::modRevision).orElse(0L);
            outcome = storage.update(key, currentRevision, value);
        }
        return outcome.revision();
    }

    /** Creates a new pod with its events, and deletes the pod that had this slot. */
    private void replacePod(long dueNanos, int slot) {
        long oldPod = podBySlot.get(slot);
        long oldRevision = podRevisions.get(slot);
        long newPod = lastPodNumber.incrementAndGet();
        AtomicLong revision = new AtomicLong();
        ApiServer server = nextApiServer();
        boolean isCreated =
                times.runAndRecord(
                        Kind.CREATION,
                        dueNanos,
                        () -> revision.set(create(server.storage(), podKey(newPod), POD_BYTES)));
        if (!isCreated) {
            return;
        }
        // Three updates: the pod is bound to a node, starts, and becomes ready.
        podRevisions.set(slot, updatePod(newPod, revision.get(), /* count= */ 3));
        podBySlot.set(slot, newPod);
        for (int i = 0; i < EVENTS_PER_POD; i++) {
            Bytes event = EVENT_KEYS.concat(nameOf(newPod) + "." + i);
            times.runAndRecord(
                    Kind.CREATION,
                    clock.monotonicNanos(),
                    () ->
                            server.storage()
                                    .create(
                                            event,
                                            newValue(EVENT_BYTES),
                                            server.eventLeases().next()));
        }
        // Two updates: the old pod is marked as deleted, and ends.
        long lastRevision = updatePod(oldPod, oldRevision, /* count= */ 2);
        times.runAndRecord(
                Kind.DELETION, clock.monotonicNanos(), () -> delete(podKey(oldPod), lastRevision));
    }

    private void delete(Bytes key, long modRevision) {
        ObjectStorage storage = nextApiServer().storage();
        ObjectStorage.Outcome outcome = storage.delete(key, modRevision);
        while (!outcome.succeeded() && outcome.current().isPresent()) {
            outcome = storage.delete(key, outcome.current().get().modRevision());
        }
    }

    /** Updates a pod several times; returns its last revision. */
    private long updatePod(long pod, long modRevision, int count) {
        AtomicLong revision = new AtomicLong(modRevision);
        for (int i = 0; i < count; i++) {
            times.runAndRecord(
                    Kind.UPDATE,
                    clock.monotonicNanos(),
                    () -> revision.set(update(podKey(pod), revision.get(), newValue(POD_BYTES))));
        }
        return revision.get();
    }

    private void listAllPods(long dueNanos) {
        ApiServer server = nextApiServer();
        times.runAndRecord(
                Kind.LIST,
                dueNanos,
                () -> {
                    // The pods are dropped: several lists of all of them would fill the memory.
                    try (Stream<KeyValue> all = server.storage().streamAll(PODS)) {
                        all.forEach(_ -> {});
                    }
                });
    }

    private void listKeys(long requestNumber, long dueNanos) {
        Bytes prefix = RESOURCE_PREFIXES.get((int) (requestNumber % RESOURCE_PREFIXES.size()));
        times.runAndRecord(Kind.KEYS, dueNanos, () -> nextApiServer().storage().keys(prefix));
    }

    /**
     * Compacts the history up to the revision at the previous call of this method, as API servers
     * do every five minutes.
     */
    public void compact() {
        servers.getFirst().compactor().compact();
    }

    /** Deletes all objects of the load. */
    public void clear() {
        Kv keys = servers.getFirst().client().kv();
        for (Bytes prefix : RESOURCE_PREFIXES) {
            keys.delete(Delete.prefix(prefix));
        }
    }

    @Override
    public void close() {
        servers.forEach(server -> server.client().close());
        fullWatchers.forEach(PlinthClient::close);
        watchThreads.close();
    }
}
