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
    private static final int NODES_PER_CHANGE = 50;
    private static final int LEASE_SECONDS = 10;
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
    private static final List<Bytes> KINDS = List.of(LEASES, NODES, PODS, EVENT_KEYS);

    private final Clock clock;
    private final int nodes;

    /** Random bytes for the values of all objects. */
    private final byte[] filling = new byte[NODE_BYTES];

    private final List<ApiServer> servers = new ArrayList<>();
    private final List<PlinthClient> fullWatchers = new ArrayList<>();
    private final ExecutorService watchers = Executors.newVirtualThreadPerTaskExecutor();
    private final AtomicLong nextServer = new AtomicLong();
    private final AtomicLong lastPodNumber = new AtomicLong();

    /**
     * The last revision of each node's lease, which is a Kubernetes object and not a lease of etcd.
     */
    private final AtomicLongArray leaseRevisions;

    /** The last revision of each node's status. */
    private final AtomicLongArray statusRevisions;

    /**
     * The number of the pod in each <em>place</em>, which is an index of this array; 0 before the
     * place is filled. The number of places is fixed: when a pod is replaced, the new one gets its
     * place.
     */
    private final AtomicLongArray pods;

    /** The last revision of the pod in each place. */
    private final AtomicLongArray podRevisions;

    private volatile RequestTimes times;

    /** Requests at a steady rate. Each has a virtual thread, so they may block. */
    private record Task(double perSecond, LoadRun.OpenCall call) {}

    private record ApiServer(
            PlinthClient client,
            ObjectStorage storage,
            EventLeases events,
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
        this.pods = new AtomicLongArray(nodes * PODS_PER_NODE);
        this.podRevisions = new AtomicLongArray(nodes * PODS_PER_NODE);
        random.nextBytes(filling);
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
    private ApiServer next() {
        return servers.get((int) (nextServer.getAndIncrement() % API_SERVERS));
    }

    /**
     * Makes the value of an object. It begins with the current time, from which watchers compute
     * the delay of its event.
     */
    private Bytes object(int bytes) {
        ByteBuffer object = ByteBuffer.wrap(new byte[bytes]);
        object.putLong(clock.monotonicNanos());
        object.put(filling, 0, bytes - Long.BYTES);
        return Bytes.copyOf(object.array());
    }

    private static String nameOf(long pod) {
        return "namespace-" + pod % 100 + "/pod-" + pod;
    }

    private static Bytes pod(long number) {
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
                (_, place) -> {
                    try {
                        fillPatiently((int) place);
                    } catch (EtcdException e) {
                        failure.compareAndSet(null, e);
                    }
                };
        new LoadRun(clock, LoadPace.UNLIMITED, LOADERS, pods.length())
                .startBlocking(loader)
                .await();
        EtcdException first = failure.get();
        if (first != null) {
            throw first;
        }
        for (ApiServer server : servers) {
            for (Bytes kind : KINDS) {
                watchers.execute(() -> follow(server.storage(), kind));
            }
        }
        for (PlinthClient client : fullWatchers) {
            watchers.execute(() -> follow(new ObjectStorage(client), EVERYTHING));
        }
    }

    /**
     * Fills a place, with several attempts, because a server that has just started may take too
     * long for the first requests.
     */
    private void fillPatiently(int place) {
        for (int attempt = 1; attempt < FILL_ATTEMPTS; attempt++) {
            try {
                fill(place);
                return;
            } catch (EtcdException.OutcomeUnknown | EtcdException.Unavailable _) {
                // What was created is found by the next attempt.
            }
        }
        fill(place);
    }

    /**
     * Creates the pod of a place. If a node has the same number as the place, also creates that
     * node and its lease.
     */
    private void fill(int place) {
        ObjectStorage storage = next().storage();
        if (place < nodes) {
            leaseRevisions.set(place, create(storage, LEASES.concat("node-" + place), LEASE_BYTES));
            statusRevisions.set(place, create(storage, NODES.concat("node-" + place), NODE_BYTES));
        }
        if (pods.get(place) == 0) {
            pods.set(place, lastPodNumber.incrementAndGet());
        }
        podRevisions.set(place, create(storage, pod(pods.get(place)), POD_BYTES));
    }

    /** Creates an object unless it exists already, and returns its revision. */
    private long create(ObjectStorage storage, Bytes key, int bytes) {
        ObjectStorage.Outcome outcome = storage.create(key, object(bytes), NO_LEASE);
        return outcome.found().map(KeyValue::modRevision).orElse(outcome.revision());
    }

    /**
     * Watches all changes from now on. If the watch fails, a new one starts at the revision that is
     * current then.
     */
    private void follow(ObjectStorage storage, Bytes kind) {
        while (true) {
            try (WatchCursor watch =
                    storage.watch(kind, storage.list(kind, /* limit= */ 1).revision())) {
                while (true) {
                    if (watch.next() instanceof WatchSignal.Batch batch) {
                        recordDelays(batch.items());
                    }
                }
            } catch (EtcdException.Cancelled _) {
                return;
            } catch (EtcdException _) {
                times.fail();
            }
        }
    }

    /**
     * Records how long each put took to reach this watcher, by the time at the start of its value.
     */
    private void recordDelays(List<WatchItem> changes) {
        long now = clock.monotonicNanos();
        for (WatchItem change : changes) {
            if (change instanceof WatchItem.Put put) {
                times.note(Kind.EVENT, put.now().value().asByteBuffer().getLong(), now);
            }
        }
    }

    /** Starts requests for some seconds; returns when all of them have ended. */
    public RequestTimes run(int seconds) throws InterruptedException {
        RequestTimes measured = new RequestTimes(clock);
        times = measured;
        long end = clock.monotonicNanos() + TimeUnit.SECONDS.toNanos(seconds);
        double podsPerSecond = (double) nodes / NODES_PER_CHANGE;
        List<Task> tasks =
                List.of(
                        new Task(
                                (double) nodes / LEASE_SECONDS,
                                (n, due) ->
                                        updateNode(
                                                Kind.NODE_LEASE,
                                                due,
                                                LEASES,
                                                leaseRevisions,
                                                n,
                                                LEASE_BYTES)),
                        new Task(
                                (double) nodes / STATUS_SECONDS,
                                (n, due) ->
                                        updateNode(
                                                Kind.NODE_STATUS,
                                                due,
                                                NODES,
                                                statusRevisions,
                                                n,
                                                NODE_BYTES)),
                        new Task(
                                podsPerSecond,
                                (n, due) -> replacePod(due, (int) (n % pods.length()))),
                        new Task(
                                podsPerSecond,
                                (_, due) ->
                                        times.time(
                                                Kind.REVISION,
                                                due,
                                                () -> next().storage().list(PODS, /* limit= */ 1))),
                        new Task(LISTS_PER_SECOND, (_, due) -> listAll(due)),
                        new Task(API_SERVERS * KINDS.size() / KEY_LIST_SECONDS, this::listKeys));
        try (ExecutorService work = Executors.newVirtualThreadPerTaskExecutor();
                ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor()) {
            List<LoadRun> runs = new ArrayList<>();
            for (Task task : tasks) {
                long total = (long) Math.ceil(task.perSecond() * seconds);
                runs.add(
                        LoadRun.open(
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
            Kind kind, long due, Bytes prefix, AtomicLongArray revisions, long number, int bytes) {
        int node = (int) (number % nodes);
        Bytes key = prefix.concat("node-" + node);
        times.time(
                kind,
                due,
                () -> revisions.set(node, update(key, revisions.get(node), object(bytes))));
    }

    /**
     * Updates an object, and tries again if it has changed since {@code modRevision}. Returns its
     * new revision.
     */
    private long update(Bytes key, long modRevision, Bytes value) {
        ObjectStorage storage = next().storage();
        ObjectStorage.Outcome outcome = storage.update(key, modRevision, value);
        while (!outcome.isDone()) {
            long found = outcome.found().map(KeyValue::modRevision).orElse(0L);
            outcome = storage.update(key, found, value);
        }
        return outcome.revision();
    }

    /** Creates a new pod with its events, and deletes the pod that had this place. */
    private void replacePod(long due, int place) {
        long oldPod = pods.get(place);
        long oldRevision = podRevisions.get(place);
        long newPod = lastPodNumber.incrementAndGet();
        AtomicLong revision = new AtomicLong();
        ApiServer server = next();
        boolean isCreated =
                times.time(
                        Kind.CREATION,
                        due,
                        () -> revision.set(create(server.storage(), pod(newPod), POD_BYTES)));
        if (!isCreated) {
            return;
        }
        // Three updates: the pod is bound to a node, starts, and becomes ready.
        podRevisions.set(place, updatePod(newPod, revision.get(), /* count= */ 3));
        pods.set(place, newPod);
        for (int i = 0; i < EVENTS_PER_POD; i++) {
            Bytes event = EVENT_KEYS.concat(nameOf(newPod) + "." + i);
            times.time(
                    Kind.CREATION,
                    clock.monotonicNanos(),
                    () ->
                            server.storage()
                                    .create(event, object(EVENT_BYTES), server.events().next()));
        }
        // Two updates: the old pod is marked as deleted, and ends.
        long last = updatePod(oldPod, oldRevision, /* count= */ 2);
        times.time(Kind.DELETION, clock.monotonicNanos(), () -> delete(pod(oldPod), last));
    }

    private void delete(Bytes key, long modRevision) {
        ObjectStorage storage = next().storage();
        ObjectStorage.Outcome outcome = storage.delete(key, modRevision);
        while (!outcome.isDone() && outcome.found().isPresent()) {
            outcome = storage.delete(key, outcome.found().get().modRevision());
        }
    }

    /** Updates a pod several times; returns its last revision. */
    private long updatePod(long pod, long modRevision, int count) {
        AtomicLong revision = new AtomicLong(modRevision);
        for (int i = 0; i < count; i++) {
            times.time(
                    Kind.UPDATE,
                    clock.monotonicNanos(),
                    () -> revision.set(update(pod(pod), revision.get(), object(POD_BYTES))));
        }
        return revision.get();
    }

    private void listAll(long due) {
        ApiServer server = next();
        times.time(
                Kind.LIST,
                due,
                () -> {
                    // The pods are dropped: several lists of all of them would fill the memory.
                    try (Stream<KeyValue> all = server.storage().streamAll(PODS)) {
                        all.forEach(_ -> {});
                    }
                });
    }

    private void listKeys(long number, long due) {
        Bytes kind = KINDS.get((int) (number % KINDS.size()));
        times.time(Kind.KEYS, due, () -> next().storage().keys(kind));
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
        for (Bytes kind : KINDS) {
            keys.delete(Delete.prefix(kind));
        }
    }

    @Override
    public void close() {
        servers.forEach(server -> server.client().close());
        fullWatchers.forEach(PlinthClient::close);
        watchers.close();
    }
}
