package dev.plinth.server.locks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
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
    private static final ByteString NAME = ByteString.copyFromUtf8("q");

    /** Thrown when the store has no response left. */
    private static final class Ended extends Exception {
        private static final long serialVersionUID = 1L;
    }

    /**
     * Returns the given responses to reads one by one, and serves watches from a list of changes.
     */
    private static final class Recorded extends WatchingStore<Ended> {
        final Queue<RangeResponse> reads;
        final List<Event> history;
        final List<String> watched = new ArrayList<>();

        Recorded(List<RangeResponse> reads, Event... history) {
            this.reads = new ArrayDeque<>(reads);
            this.history = Arrays.asList(history);
        }

        /** The contender's own key is always there, and the next read tells who is ahead. */
        @Override
        public TxnResponse txn(TxnRequest request) throws Ended {
            RangeResponse ahead = range(request.getSuccess(0).getRequestRange());
            return TxnResponse.newBuilder()
                    .setHeader(ahead.getHeader())
                    .setSucceeded(true)
                    .addResponses(ResponseOp.newBuilder().setResponseRange(ahead))
                    .addResponses(
                            ResponseOp.newBuilder().setResponseRange(read(0, contender(3, "", 4))))
                    .build();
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
        public Changes<Ended> watch(ByteString key, ByteString end, long startRevision) {
            watched.add(key.toStringUtf8() + "@" + startRevision);
            List<Event> later =
                    history.stream()
                            .filter(event -> event.getKv().getModRevision() >= startRevision)
                            .filter(event -> event.getKv().getKey().startsWith(key))
                            .toList();
            return new Changes<>() {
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
                .setKey(ByteString.copyFromUtf8("q/" + lease))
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
                        store.observe(
                                NAME,
                                leader -> values.add(leader.getKvs(0).getValue().toStringUtf8())))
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

        ContenderQueue.Place own = new ContenderQueue.Place(ByteString.copyFromUtf8("q/3"), 4);
        RangeResponse turn = new ContenderQueue<>(NAME, store).awaitTurn(own);

        assertThat(turn).isEqualTo(read(9, contender(3, "", 4)));
        assertThat(store.watched).containsExactly("q/2@4", "q/1@7");
    }
}
