package dev.plinth.server.sim;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The entries that members have applied. Members must agree on the entry at each index. */
public final class CommittedLog {
    /**
     * An applied entry.
     *
     * @param request the decoded request; null for raft's own entries
     */
    public record Committed(Entry entry, @Nullable InternalRaftRequest request) {
        public long index() {
            return entry.index();
        }
    }

    private final TreeMap<Long, Committed> entries = new TreeMap<>();
    private final Map<Long, Committed> byRequest = new HashMap<>();
    private final Map<Long, Long> revisions = new TreeMap<>();
    private final Map<Place, Long> loggedNanos = new HashMap<>();
    private final Map<Place, Entry> logged = new HashMap<>();

    private final TreeMap<Long, Long> electedNanos = new TreeMap<>();
    private final Quorums quorums = new Quorums();

    /** Tells whether an entry is durable on a majority. */
    public Quorums quorums() {
        return quorums;
    }

    /** Records that a member leads this term. */
    void led(long term, long now) {
        electedNanos.putIfAbsent(term, now);
    }

    public boolean isNewestLeader(long term) {
        return electedNanos.higherKey(term) == null;
    }

    /** For how long there has been a leader of a later term; 0 if there is none. */
    long deposedNanos(long term, long now) {
        return electedNanos.tailMap(term, false).values().stream()
                .mapToLong(elected -> now - elected)
                .max()
                .orElse(0);
    }

    /** Identifies an entry in any log, committed or not. */
    private record Place(long index, long term) {}

    /** Records that a member appended an entry to its log. */
    void logged(Entry entry, long now) {
        Place place = new Place(entry.index(), entry.term());
        loggedNanos.putIfAbsent(place, now);
        logged.putIfAbsent(place, entry);
    }

    /** The entry that any member has appended with this index and term; null if none has. */
    @Nullable Entry loggedAt(long index, long term) {
        return logged.get(new Place(index, term));
    }

    /**
     * Records that a member applied an entry. Throws if another member applied a different one
     * there.
     */
    void applied(int member, Entry entry) {
        Committed known = entries.get(entry.index());
        if (known == null) {
            add(entry);
        } else if (known.entry().term() != entry.term()
                || !known.entry().data().equals(entry.data())) {
            throw new Violation(
                    "state machine safety",
                    "member %d applied entry %d of term %d, another one that of term %d"
                            .formatted(member, entry.index(), entry.term(), known.entry().term()));
        }
    }

    private void add(Entry entry) {
        InternalRaftRequest request =
                entry.type() == EntryType.NORMAL && entry.dataLength() > 0 ? request(entry) : null;
        Committed added = new Committed(entry, request);
        entries.put(entry.index(), added);
        if (request != null && byRequest.putIfAbsent(request.getHeader().getID(), added) != null) {
            throw new Violation(
                    "applied once", Operation.oneLine(request) + " is in the log twice");
        }
    }

    private static InternalRaftRequest request(Entry entry) {
        try {
            return InternalRaftRequest.parseFrom(entry.data().toArray());
        } catch (InvalidProtocolBufferException e) {
            throw new Violation("log", e);
        }
    }

    /** Records a member's revision after it applied the entry at an index. */
    void reached(int member, long index, long revision) {
        Long known = revisions.putIfAbsent(index, revision);
        if (known != null && known != revision) {
            throw new Violation(
                    "same revision",
                    "member %d is at revision %d with entry %d applied, another one at %d"
                            .formatted(member, revision, index, known));
        }
    }

    /** The entry of a request, or null if no member has applied it. */
    @Nullable Committed ofRequest(long requestId) {
        return byRequest.get(requestId);
    }

    /**
     * For a store that is founded with entries that count as applied, and may not be in its log.
     */
    public void foundedWith(long index, LogRecord founder) {
        for (long at = lastIndex() + 1; at <= index; at++) {
            Entry entry = founder.entry(at);
            add(entry != null ? entry : Entry.of(0, at, EntryType.NORMAL, null));
        }
    }

    /** Brings a model to the state of a snapshot at this index, once that is restored. */
    public StoreModel restored(StoreModel model, long index) {
        for (Committed entry : entries.headMap(index, true).values()) {
            if (entry.request() != null) {
                var _ = model.apply(entry.request());
            }
        }
        model.forgetAlarms();
        return model;
    }

    /** Observed store revisions by index of the last applied entry. */
    Map<Long, Long> revisions() {
        return revisions;
    }

    /** When a member first appended this entry. */
    long loggedNanos(Committed entry) {
        return loggedNanos.getOrDefault(
                new Place(entry.index(), entry.entry().term()), Long.MAX_VALUE);
    }

    public Entry last() {
        return entries.lastEntry().getValue().entry();
    }

    public long lastIndex() {
        return entries.isEmpty() ? 0 : entries.lastKey();
    }

    /** All entries in order. Throws if no member has applied one in between. */
    public List<Committed> all() {
        long expected = 1;
        for (long index : entries.keySet()) {
            if (index != expected++) {
                throw new Violation("log", "no member has entry " + (expected - 1));
            }
        }
        return new ArrayList<>(entries.values());
    }
}
