package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/**
 * The agent that looks after this member's replicas, with a {@link Tender} for each. It has neither
 * sockets nor threads, and a turn never blocks. A turn looks only at keyspaces that something has
 * happened to, and while nothing does, there is no turn.
 */
public final class Keeper implements Agent {
    private static final int SURVEYS_MAX = 32;

    /**
     * What the keeper works with.
     *
     * @param workers runs work that blocks, without a limit on how much at a time
     * @param parallelism how many replicas start, close or get their files at a time
     * @param repairsItself whether {@code --auto-repair} is on
     * @param random must not repeat itself in another process
     */
    public record Host(
            Replicas replicas,
            NewKeyspaces notes,
            Peers peers,
            Executor workers,
            int parallelism,
            boolean repairsItself,
            Clock clock,
            RandomGenerator random,
            Log log) {}

    private final Desk desk;
    private final Confirmations confirmations;
    private final UpgradeWatch upgrades;
    private final Control control;
    private final Map<Long, Tender> tenders = new TreeMap<>();
    private final Set<Long> due = new LinkedHashSet<>();
    private final Backoff listings = new Backoff();
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private boolean wasCurrent;
    private boolean isStopping;

    /** Does nothing before the first turn. {@link Events#wakeWith} says how to wake it. */
    public Keeper(KeptKeyspaces kept, Events events, Host host) {
        Turns turns = new Turns(host.workers(), host.clock(), events::wake);
        desk =
                new Desk(
                        kept,
                        events,
                        host,
                        turns,
                        turns.new Lane(host.parallelism()),
                        turns.new Lane(SURVEYS_MAX),
                        new Starts(host.parallelism(), turns, due::add),
                        new Comparisons(kept, host.peers(), turns, host.clock(), host.log()),
                        due::add);
        confirmations = new Confirmations(desk);
        upgrades = new UpgradeWatch(desk);
        control = new Control(desk, confirmations, this::tender);
        kept.followStarts(desk.starts()::isPending);
        kept.demands().onDemand(id -> turns.post(() -> lookIfTended(id)));
        turns.post(() -> desk.starts().awaitPorts(kept.portsSettled()));
        turns.post(this::lookAtAll);
        turns.post(this::listFiles);
    }

    public KeyspaceControl control() {
        return control;
    }

    /** Closes all replicas. The keeper needs its turns until that is done. Any thread. */
    public CompletionStage<Void> stop() {
        control.refuseCalls();
        desk.turns()
                .post(() -> {
                    isStopping = true;
                    control.failCalls();
                    tenders.values().forEach(Tender::stop);
                    due.addAll(tenders.keySet());
                });
        return stopped;
    }

    @Override
    public String name() {
        return "keyspaces";
    }

    @Override
    public long idleNanosMax() {
        return desk.turns().idleNanos();
    }

    @Override
    public int doWork() {
        int done = desk.turns().run();
        Events.Batch batch = desk.events().take();
        if (!isStopping) {
            desk.comparisons().turn(batch.kinds());
            confirmations.turn();
            upgrades.turn(batch.kinds());
        }
        boolean isCurrent = desk.comparisons().isCurrent();
        if (isCurrent != wasCurrent || !batch.kinds().isEmpty()) {
            wasCurrent = isCurrent;
            lookAtAll();
        }
        due.addAll(batch.records());
        due.addAll(batch.replicas());
        while (!due.isEmpty()) {
            List<Long> ids = List.copyOf(due);
            due.clear();
            ids.forEach(this::step);
            done += ids.size();
        }
        if (batch.size() > 0) {
            desk.kept().announce(batch.replicas());
        }
        if (isStopping && tenders.values().stream().allMatch(Tender::isStopped)) {
            stopped.complete(null);
        }
        return done + batch.size();
    }

    private void step(long clusterId) {
        if (!control.isFounding(clusterId) && !tender(clusterId).step()) {
            tenders.remove(clusterId);
            desk.kept().demands().end(clusterId);
        }
        control.look(clusterId);
    }

    private Tender tender(long clusterId) {
        Tender tender = tenders.computeIfAbsent(clusterId, id -> new Tender(id, desk));
        if (isStopping) {
            tender.stop();
        }
        return tender;
    }

    private void lookIfTended(long clusterId) {
        if (tenders.containsKey(clusterId)) {
            due.add(clusterId);
        }
    }

    private void lookAtAll() {
        due.addAll(tenders.keySet());
        desk.store().catalog().keyspaces().forEach(each -> due.add(each.clusterId()));
    }

    /** Finds the files that the catalog may not know. */
    private void listFiles() {
        if (isStopping) {
            return;
        }
        CompletionStage<Set<Long>> listed =
                desk.turns()
                        .blocking(() -> {
                            Set<Long> ids = new HashSet<>(desk.replicas().stored());
                            ids.addAll(desk.host().notes().all());
                            return ids;
                        });
        desk.turns()
                .then(
                        listed,
                        due::addAll,
                        failure -> {
                            desk.log()
                                    .warn(
                                            "cannot list the files of keyspaces",
                                            "error",
                                            failure.getMessage());
                            desk.turns().after(listings.next(), this::listFiles);
                        });
    }
}
