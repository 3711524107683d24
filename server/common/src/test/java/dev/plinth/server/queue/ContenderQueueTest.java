package dev.plinth.server.queue;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class ContenderQueueTest {
    private static final ContenderKeys KEYS = new ContenderKeys(ByteString.copyFromUtf8("q"));

    /** Thrown when the store has no response left. */
    private static final class Ended extends Exception {
        private static final long serialVersionUID = 1L;
    }

    /**
     * Returns the given answers to reads one by one, and answers watches from a list of changes.
     */
    private static final class Recorded implements ContenderQueue.Store<Ended> {
        final Queue<RangeResponse> reads;
        final List<Event> history;
        final List<String> watched = new ArrayList<>();

        Recorded(List<RangeResponse> reads, Event... history) {
            this.reads = new ArrayDeque<>(reads);
            this.history = Arrays.asList(history);
        }

        @Override
        public RangeResponse range(RangeRequest request) throws Ended {
            RangeResponse next = reads.poll();
            if (next == null) {
                throw new Ended();
            }
            return next;
        }

        @Override
        public ContenderQueue.Changes<Ended> watch(
                ByteString key, ByteString end, long startRevision) {
            watched.add(key.toStringUtf8() + "@" + startRevision);
            List<Event> later =
                    history.stream()
                            .filter(event -> event.getKv().getModRevision() >= startRevision)
                            .filter(event -> event.getKv().getKey().startsWith(key))
                            .toList();
            return new ContenderQueue.Changes<>() {
                private boolean isRead;

                @Override
                public WatchResponse next() throws Ended {
                    if (isRead || later.isEmpty()) {
                        throw new Ended();
                    }
                    isRead = true;
                    long revision = later.getLast().getKv().getModRevision();
                    return WatchResponse.newBuilder()
                            .setHeader(header(revision))
                            .addAllEvents(later)
                            .build();
                }

                @Override
                public void close() {}
            };
        }
    }

    private static ResponseHeader header(long revision) {
        return ResponseHeader.newBuilder().setRevision(revision).build();
    }

    private static KeyValue contender(long lease, String value, long revision) {
        return KeyValue.newBuilder()
                .setKey(KEYS.key(lease))
                .setValue(ByteString.copyFromUtf8(value))
                .setModRevision(revision)
                .build();
    }

    private static RangeResponse read(long revision, KeyValue... found) {
        return RangeResponse.newBuilder()
                .setHeader(header(revision))
                .addAllKvs(Arrays.asList(found))
                .build();
    }

    private static Event put(KeyValue contender) {
        return Event.newBuilder().setType(Event.EventType.PUT).setKv(contender).build();
    }

    private static Event deletion(long lease, long revision) {
        return Event.newBuilder()
                .setType(Event.EventType.DELETE)
                .setKv(contender(lease, "", revision))
                .build();
    }

    /** The values of all leaders, until the store has no response left. */
    private static List<String> observedValues(Recorded store) {
        List<String> values = new ArrayList<>();
        assertThatThrownBy(() ->
                        new ContenderQueue<>(KEYS, store)
                                .observe(leader ->
                                        values.add(leader.getKvs(0).getValue().toStringUtf8())))
                .isInstanceOf(Ended.class);
        return values;
    }

    @Test
    void observesAValueThatALeaderSetsRightAfterItsElection() {
        Recorded store =
                new Recorded(
                        List.of(read(4)),
                        put(contender(1, "first", 5)),
                        put(contender(1, "second", 6)));

        assertThat(observedValues(store)).containsExactly("first", "second");
    }

    @Test
    void observesTheNextLeaderWhenTheFirstOneLeaves() {
        Recorded store =
                new Recorded(
                        List.of(read(4, contender(1, "old", 3)), read(5, contender(2, "new", 4))),
                        deletion(1, 5));

        assertThat(observedValues(store)).containsExactly("old", "new");
    }

    @Test
    void waitsForTheEarlierContendersOneByOne() throws Exception {
        Recorded store =
                new Recorded(
                        List.of(
                                read(4, contender(2, "", 3)),
                                read(7, contender(1, "", 2)),
                                read(9)),
                        deletion(2, 6),
                        deletion(1, 8));

        long ownCreateRevision = 4;
        ResponseHeader last = new ContenderQueue<>(KEYS, store).awaitTurn(ownCreateRevision);

        assertThat(last.getRevision()).isEqualTo(9);
        assertThat(store.watched).containsExactly("q/2@4", "q/1@7");
    }
}
