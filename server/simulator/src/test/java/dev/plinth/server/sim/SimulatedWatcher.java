package dev.plinth.server.sim;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.mvcc.watch.WatchRequest;
import dev.plinth.mvcc.watch.WatchSink;
import dev.plinth.mvcc.watch.WatchStream;
import dev.plinth.pagestore.error.DatabaseException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A client that watches some keys and wants every change from a revision on. It reads at its own
 * pace. When its member crashes, it resumes at another one, after the last revision that it has.
 */
public final class SimulatedWatcher {
    private sealed interface Response {
        record Events(WatchEvents events, long revision) implements Response {}

        record Progress(long revision) implements Response {}

        record Compacted(long revision) implements Response {}
    }

    /** A range of revisions without a gap. A compaction may end it. */
    static final class Stretch {
        private final long from;
        private final List<Event> events = new ArrayList<>();
        private long to = Long.MAX_VALUE;
        private long syncedTo;
        private long compactedAt;

        private Stretch(long from) {
            this.from = from;
        }

        /** First revision. */
        long from() {
            return from;
        }

        /** End of the range, exclusive; {@link Long#MAX_VALUE} while it is open. */
        long to() {
            return to;
        }

        List<Event> events() {
            return events;
        }

        /**
         * Revision up to which the member said that the last watch was complete; 0 if it never did.
         */
        long syncedTo() {
            return syncedTo;
        }

        /** Revision of the compaction that ended the range, or 0. */
        long compactedAt() {
            return compactedAt;
        }
    }

    private static final int ROOM = 3;
    private static final long ON_THE_WAY_NANOS = 400_000;
    private static final long PACE_NANOS = 20_000_000;

    private final int number;
    private final Timeline time;
    private final RandomGenerator random;
    private final StoreSlot[] members;
    private final History history;
    private final ByteString key;
    private final ByteString end;
    private final boolean wantsPrevious;
    private final boolean isNoPut;
    private final boolean isNoDelete;
    private final List<Stretch> stretches = new ArrayList<>();

    /** Next revision to receive; 0 until a watch without a start revision has been created. */
    private long next;

    private @Nullable Session session;
    private boolean isSteady;

    public SimulatedWatcher(
            int number,
            Timeline time,
            SimulationOptions options,
            StoreSlot[] members,
            History history) {
        this.number = number;
        this.time = time;
        this.random = SimulationOptions.generator(options.seed(), 300 + number);
        this.members = members;
        this.history = history;
        int kind = random.nextInt(6);
        String first =
                kind < 2 ? "k%02d".formatted(random.nextInt(options.keys())) : kind < 5 ? "k" : "r";
        this.key = ByteString.copyFromUtf8(first);
        this.end =
                ByteString.copyFromUtf8(
                        kind < 2 ? "" : random.nextInt(4) == 0 ? "z" : kind < 5 ? "l" : "s");
        this.wantsPrevious = random.nextBoolean();
        this.isNoPut = random.nextInt(10) == 0;
        this.isNoDelete = !isNoPut && random.nextInt(10) == 0;
    }

    ByteString key() {
        return key;
    }

    ByteString end() {
        return end;
    }

    boolean wantsPrevious() {
        return wantsPrevious;
    }

    /** Whether the watcher's filters let deletions, or else puts, through. */
    boolean wants(boolean isDelete) {
        return isDelete ? !isNoDelete : !isNoPut;
    }

    List<Stretch> stretches() {
        return stretches;
    }

    /** All changes before this revision were delivered. */
    long next() {
        return next;
    }

    public void start() {
        int kind = random.nextInt(3);
        long offset = 1L + random.nextInt(60);
        if (kind > 0) {
            next = Math.max(1, history.highestRevision() + (kind == 1 ? -offset : offset));
            begin(next);
        }
        time.after(random.nextLong(PACE_NANOS), this::open);
        time.after(SimulationOptions.SECOND, this::switchAtRandom);
    }

    private void begin(long from) {
        stretches.add(new Stretch(from));
    }

    /** Stops switching members at random. */
    public void steady() {
        isSteady = true;
    }

    private void switchAtRandom() {
        if (isSteady) {
            return;
        }
        Session present = session;
        if (present != null) {
            if (random.nextInt(4) == 0) {
                present.close();
                reopen();
            } else {
                present.askForProgress();
            }
        }
        time.after(random.nextLong(3 * SimulationOptions.SECOND), this::switchAtRandom);
    }

    /** Whether it has all changes up to a revision. If not, it asks for a progress notification. */
    public boolean hasReached(long revision) {
        if (next <= revision) {
            askForProgress();
        }
        return next > revision;
    }

    private void askForProgress() {
        Session present = session;
        if (present != null) {
            present.askForProgress();
        }
    }

    private void reopen() {
        session = null;
        time.after(random.nextLong(10 * PACE_NANOS), this::open);
    }

    private void open() {
        StoreSlot member = SimulatedMember.any(members, random);
        if (session != null) {
            return;
        }
        if (!member.isUp()) {
            reopen();
            return;
        }
        Session opened = new Session(member);
        session = opened;
        if (next > 0) {
            stretches.getLast().syncedTo = 0;
        }
        member.onEnd(() -> opened.lost());
        member.call(member.life(), opened::create);
    }

    // --- what arrives ---

    private void arrived(Session from, Response response, List<Event> events) {
        if (session != from) {
            return;
        }
        switch (response) {
            case Response.Events(var _, long revision) -> take(events, revision);
            case Response.Progress(long revision) -> {
                require(revision + 1 >= next, "progress goes back to " + revision);
                next = revision + 1;
                stretches.getLast().syncedTo = revision;
            }
            case Response.Compacted(long revision) -> {
                time.tell(() ->
                        "watcher %d: ended at %d by a compaction at %d"
                                .formatted(number, next, revision));
                require(
                        revision > next,
                        "compaction at %d ends a watch at %d".formatted(revision, next));
                stretches.getLast().to = next;
                // A member that installed a snapshot does not know what was compacted before.
                stretches.getLast().compactedAt = from.isHistoryWhole() ? revision : 0;
                next = revision;
                begin(next);
                from.close();
                reopen();
            }
        }
        time.fact(7000 + number, next, events.size());
    }

    private void take(List<Event> events, long revision) {
        long first = events.getFirst().getKv().getModRevision();
        long last = events.getLast().getKv().getModRevision();
        require(first >= next, "event of revision %d after %d".formatted(first, next - 1));
        require(revision >= last, "header at %d with an event at %d".formatted(revision, last));
        long before = first;
        for (Event event : events) {
            long at = event.getKv().getModRevision();
            require(at >= before, "event of revision %d behind %d".formatted(at, before));
            before = at;
        }
        stretches.getLast().events.addAll(events);
        next = last + 1;
    }

    private void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new Violation("watch", "watcher " + number + ": " + otherwise);
        }
    }

    /** A watch stream to one process of a member. */
    private final class Session implements WatchSink {
        private final StoreSlot member;
        private final int life;
        private @Nullable Backend backend;
        private final Deque<Response> queue = new ArrayDeque<>();
        private @Nullable WatchStream stream;
        private long watchId;
        private long lastArrival;
        private boolean isRefusing;
        private boolean isSending;

        Session(StoreSlot member) {
            this.member = member;
            this.life = member.life();
        }

        boolean isHistoryWhole() {
            return member.isUp() && member.backend() == backend;
        }

        void create() {
            backend = member.backend();
            WatchStream opened = member.store().watchHub().open(this);
            stream = opened;
            watchId =
                    opened.watch(
                            new WatchRequest(
                                    0,
                                    key.toByteArray(),
                                    end.isEmpty() ? null : end.toByteArray(),
                                    next,
                                    isNoPut,
                                    isNoDelete));
        }

        void close() {
            WatchStream open = stream;
            if (open != null) {
                member.call(life, open::close);
            }
        }

        void lost() {
            if (session == this) {
                reopen();
            }
        }

        void askForProgress() {
            WatchStream open = stream;
            if (open != null) {
                member.call(life, () -> open.requestProgress(watchId));
            }
        }

        @Override
        public void created(long id, long currentRevision) {
            if (session != this) {
                // The member was paused, and the watcher has moved to another one.
                return;
            }
            if (next == 0) {
                next = currentRevision + 1;
                begin(next);
            }
            if (next > currentRevision) {
                stretches.getLast().syncedTo = currentRevision;
            }
            time.tell(() ->
                    "watcher %d: from %d at member %d, which is at %d"
                            .formatted(number, next, member.index(), currentRevision));
        }

        @Override
        public boolean events(long id, WatchEvents events, long revision) {
            if (queue.size() >= ROOM) {
                isRefusing = true;
                return false;
            }
            queue.add(new Response.Events(events, revision));
            return true;
        }

        @Override
        public boolean progress(long id, long revision) {
            if (queue.size() >= ROOM) {
                return false;
            }
            queue.add(new Response.Progress(revision));
            return true;
        }

        @Override
        public boolean compacted(long id, long compactRevision) {
            queue.add(new Response.Compacted(compactRevision));
            return true;
        }

        @Override
        public void flush() {
            if (!queue.isEmpty() && !isSending) {
                isSending = true;
                time.after(random.nextLong(PACE_NANOS), () -> member.call(life, this::send));
            }
        }

        private void send() {
            isSending = false;
            Response response = queue.poll();
            if (response == null) {
                return;
            }
            List<Event> events;
            try {
                events =
                        response instanceof Response.Events(WatchEvents found, var _)
                                ? parsed(found)
                                : List.of();
            } catch (DatabaseException.Corrupted e) {
                if (!member.isDamageExpected()) {
                    throw e;
                }
                // A server ends the stream, and its client watches elsewhere.
                close();
                lost();
                return;
            }
            lastArrival = Math.max(lastArrival + 1, time.now() + random.nextLong(ON_THE_WAY_NANOS));
            time.after(lastArrival - time.now(), () -> arrived(this, response, events));
            if (isRefusing) {
                isRefusing = false;
                WatchStream open = stream;
                if (open != null) {
                    open.resume();
                }
            }
            flush();
        }

        private List<Event> parsed(WatchEvents events) {
            List<byte[]> encoded =
                    wantsPrevious ? events.encodedWithPrevious(member.store()) : events.encoded();
            List<Event> parsed = new ArrayList<>();
            for (byte[] event : encoded) {
                try {
                    parsed.add(Event.parseFrom(event));
                } catch (InvalidProtocolBufferException e) {
                    throw new Violation("wire form", e);
                }
            }
            return parsed;
        }
    }
}
