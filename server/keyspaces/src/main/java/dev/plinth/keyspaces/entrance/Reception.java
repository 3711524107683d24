package dev.plinth.keyspaces.entrance;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Binds each connection to one store, and cuts it when that binding no longer holds. It has no
 * sockets, threads or clock. Thread-safe; it calls a {@link Guest} outside its lock.
 */
public final class Reception {
    private sealed interface Verdict {}

    private record ToMain() implements Verdict {}

    /** A replica that starts again is another object, so the verdict changes with it. */
    private record ToReplica(Replica replica) implements Verdict {}

    private record Waiting(long clusterId) implements Verdict {}

    private record Refused(Refusal why) implements Verdict {}

    /**
     * @param clusterId the keyspace that the rules have chosen; 0 if there is none
     */
    private record Stay(Visitor visitor, Verdict verdict, long clusterId) {}

    /** The rules, and what they were made from. */
    private record Known(Catalog catalog, ClusterView members, Rules rules) {}

    private final LocalKeyspaces keyspaces;
    private final List<String> ownUrls;
    private final Shares shares;
    private final SequencedMap<Guest, Stay> stays = new LinkedHashMap<>();

    /** Those in their handshake, and the refused ones; the oldest first. */
    private final SequencedSet<Guest> strangers = new LinkedHashSet<>();

    private volatile @Nullable Known known;

    /** Those by which the last review has decided. */
    private @Nullable Rules reviewed;

    /**
     * @param ownUrls this member's client URLs, which the cluster may not know yet
     * @param filesMax the connections for which the process has descriptors, without keyspaces
     * @param heapMax the connections of keyspaces for which it has memory
     */
    public Reception(LocalKeyspaces keyspaces, List<String> ownUrls, int filesMax, int heapMax) {
        this.keyspaces = keyspaces;
        this.ownUrls = List.copyOf(ownUrls);
        this.shares = new Shares(filesMax, heapMax);
    }

    static Rules rules(Catalog catalog, ClusterView members, List<String> ownUrls) {
        Stream<String> urls = members.list().stream().flatMap(each -> each.clientUrls().stream());
        return new Rules(catalog, Stream.concat(ownUrls.stream(), urls).toList());
    }

    /** The rules of the current catalog, even before {@link #review} has seen it. */
    @SuppressWarnings("ReferenceEquality") // both are replaced when they change, and are large
    public synchronized Rules rules() {
        Catalog catalog = keyspaces.catalog();
        ClusterView members = keyspaces.members();
        Known now = known;
        if (now == null || now.catalog() != catalog || now.members() != members) {
            now = new Known(catalog, members, rules(catalog, members, ownUrls));
            known = now;
            shares.keepFilesFor(
                    (int)
                            catalog.keyspaces().stream()
                                    .filter(each -> each.state() != State.DELETED)
                                    .count());
        }
        return now.rules();
    }

    /** Those of the latest {@link #review}, or later ones. This takes no lock. */
    Rules reviewedRules() {
        Known now = known;
        return now == null ? rules() : now.rules();
    }

    /**
     * A connection begins its handshake. If too many do, the oldest gives way. Refusing the new one
     * would let anybody keep all others out with silent connections.
     */
    public void accepted(Guest guest) {
        Guest oldest = null;
        synchronized (this) {
            if (!shares.hasRoom(Shares.STRANGERS) && !strangers.isEmpty()) {
                oldest = strangers.getFirst();
                left(oldest);
            }
            strangers.add(guest);
            shares.add(Shares.STRANGERS);
        }
        if (oldest != null) {
            oldest.cut();
        }
    }

    /** Its handshake is done. */
    public void arrived(Guest guest, Visitor visitor) {
        Runnable action;
        synchronized (this) {
            action = bind(guest, visitor, decide(rules(), visitor, /* mayWait= */ true));
        }
        action.run();
    }

    /** The main store served it before there were keyspaces. The next review decides on it. */
    public synchronized void adopt(Guest guest, Visitor visitor) {
        left(guest);
        stays.put(guest, new Stay(visitor, new ToMain(), 0));
        shares.add(Shares.MAIN);
    }

    /**
     * Ends its wait, unless its replica is about to start. After a restart, hundreds of refused
     * clients would repeat their calls, and take the processor from the starts that they wait for.
     */
    public void giveUp(Guest guest) {
        Runnable action;
        synchronized (this) {
            Stay stay = stays.get(guest);
            if (stay == null || !(stay.verdict() instanceof Waiting(long clusterId))) {
                return;
            }
            Visitor visitor = stay.visitor();
            boolean mayWait = keyspaces.isStarting(clusterId);
            action = bind(guest, visitor, decide(rules(), visitor, mayWait));
        }
        action.run();
    }

    /** It is closed. Calling this again does nothing. */
    public synchronized void left(Guest guest) {
        Stay stay = stays.remove(guest);
        if (strangers.remove(guest)) {
            shares.remove(Shares.STRANGERS);
        } else if (stay != null) {
            shares.remove(owner(stay.verdict()));
        }
    }

    /**
     * Call this after each change of the catalog, the members or a replica. While the rules stay
     * the same, it skips the connections of keyspaces whose replica has not changed, because a
     * restart or a crash changes hundreds of replicas one after the other.
     *
     * @param hasChanged whether a keyspace's replica may have changed since the last call
     */
    public void review(LongPredicate hasChanged) {
        List<Runnable> actions = new ArrayList<>();
        synchronized (this) {
            Rules rules = rules();
            boolean areRulesNew = !rules.equals(reviewed);
            Map<Guest, Stay> concerned = new LinkedHashMap<>();
            stays.forEach((guest, stay) -> {
                if (areRulesNew || stay.clusterId() == 0 || hasChanged.test(stay.clusterId())) {
                    concerned.put(guest, stay);
                }
            });
            for (Map.Entry<Guest, Stay> entry : concerned.entrySet()) {
                Guest guest = entry.getKey();
                Stay stay = entry.getValue();
                boolean waits = stay.verdict() instanceof Waiting;
                Verdict now = decide(rules, stay.visitor(), waits);
                // One that has waited may have taken this one's place.
                if (!stays.containsKey(guest)) {
                    continue;
                }
                if (now.equals(stay.verdict())) {
                    stays.put(guest, new Stay(stay.visitor(), now, chosen(stay.visitor())));
                } else if (waits) {
                    actions.add(bind(guest, stay.visitor(), now));
                } else {
                    // Also a refused one, whose client then connects again and is served.
                    left(guest);
                    actions.add(guest::cut);
                }
            }
            reviewed = rules;
        }
        actions.forEach(Runnable::run);
    }

    void disconnect(long clusterId) {
        List<Guest> guests;
        synchronized (this) {
            guests = guestsOf(clusterId).toList();
        }
        guests.forEach(Guest::cut);
    }

    /** The newest first. */
    private Stream<Guest> guestsOf(Object owner) {
        return stays.reversed().entrySet().stream()
                .filter(entry -> owner(entry.getValue().verdict()).equals(owner))
                .map(Map.Entry::getKey);
    }

    synchronized List<Visitor> tenants() {
        return stays.values().stream()
                .filter(stay -> stay.verdict() instanceof ToReplica)
                .map(Stay::visitor)
                .distinct()
                .toList();
    }

    public synchronized int connections(long clusterId) {
        return shares.count(clusterId);
    }

    /** Whether {@link #bind} would refuse a further connection of a keyspace. */
    synchronized boolean isFull(long clusterId) {
        return !shares.hasRoom(clusterId) && shares.richerThan(clusterId) == null;
    }

    private Verdict decide(Rules rules, Visitor visitor, boolean mayWait) {
        return switch (rules.choose(visitor)) {
            case Choice.Main _ ->
                    rules.isHeld(visitor) || (rules.mayBeTenant(visitor) && keyspaces.isBehind())
                            ? new Refused(Refusal.UNCONFIRMED)
                            : new ToMain();
            case Choice.Refused(Refusal why) -> new Refused(why);
            case Choice.To(Keyspace keyspace) -> decide(keyspace, rules.isHeld(visitor), mayWait);
        };
    }

    private Verdict decide(Keyspace keyspace, boolean isHeld, boolean mayWait) {
        if (keyspace.state() == State.DELETED) {
            return new Refused(Refusal.DELETED);
        }
        long clusterId = keyspace.clusterId();
        Replica replica = keyspaces.replica(clusterId);
        boolean hasEnded = replica != null && replica.end() != null;
        boolean isActive = keyspace.state() == State.ACTIVE;
        boolean isReady = replica != null && !hasEnded && keyspaces.isReady(replica);
        if (replica != null && isReady && isActive && !isHeld) {
            return new ToReplica(replica);
        }
        if (keyspace.isOrphan()) {
            return new Refused(Refusal.NOT_RUNNING);
        }
        if (!isReady) {
            keyspaces.clientWaits(clusterId);
        }
        // A refused client would try again only after a second or more.
        if (mayWait && !hasEnded && keyspaces.trouble(clusterId) == null) {
            return new Waiting(clusterId);
        }
        if (!isActive) {
            return new Refused(Refusal.CREATING);
        }
        if (isHeld) {
            return new Refused(Refusal.UNCONFIRMED);
        }
        boolean hasOthers = keyspaces.members().members().size() > 1;
        return new Refused(hasOthers ? Refusal.NOT_RUNNING_HERE : Refusal.NOT_RUNNING);
    }

    /** Returns what to tell the guest. */
    private Runnable bind(Guest guest, Visitor visitor, Verdict wanted) {
        left(guest);
        if (wanted instanceof Refused || shares.hasRoom(owner(wanted))) {
            return enter(guest, visitor, wanted);
        }
        Object richer = shares.richerThan(owner(wanted));
        if (richer == null) {
            return enter(guest, visitor, new Refused(Refusal.TOO_MANY_CONNECTIONS));
        }
        Guest ousted = guestsOf(richer).findFirst().orElseThrow();
        left(ousted);
        Runnable welcome = enter(guest, visitor, wanted);
        return () -> {
            ousted.cut();
            welcome.run();
        };
    }

    private Runnable enter(Guest guest, Visitor visitor, Verdict verdict) {
        stays.put(guest, new Stay(visitor, verdict, chosen(visitor)));
        shares.add(owner(verdict));
        if (verdict instanceof Refused) {
            strangers.add(guest);
        }
        return switch (verdict) {
            case ToMain _ -> guest::serveMain;
            case ToReplica(Replica replica) -> () -> guest.serve(replica);
            case Waiting _ -> guest::await;
            case Refused(Refusal why) -> () -> guest.refuse(visitor, why);
        };
    }

    private long chosen(Visitor visitor) {
        return reviewedRules().choose(visitor) instanceof Choice.To(Keyspace keyspace)
                ? keyspace.clusterId()
                : 0;
    }

    private static Object owner(Verdict verdict) {
        return switch (verdict) {
            case ToMain _ -> Shares.MAIN;
            case ToReplica(Replica replica) -> replica.clusterId();
            case Waiting(long clusterId) -> clusterId;
            case Refused _ -> Shares.STRANGERS;
        };
    }
}
