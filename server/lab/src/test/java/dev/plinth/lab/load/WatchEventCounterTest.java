package dev.plinth.lab.load;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class WatchEventCounterTest {
    private static final class Sums implements WatchEventCounter.Sink {
        final List<String> failures = new ArrayList<>();
        int created;
        int events;

        @Override
        public void add(int moreCreated, int moreEvents) {
            created += moreCreated;
            events += moreEvents;
        }

        @Override
        public void failed(String reason) {
            failures.add(reason);
        }
    }

    @Test
    void framesMayEndAnywhere() throws IOException {
        KeyValue pair = KeyValue.newBuilder().setValue(ByteString.copyFrom(new byte[300])).build();
        Event event = Event.newBuilder().setKv(pair).build();
        ByteBuf stream = Unpooled.buffer();
        for (WatchResponse.Builder response :
                List.of(
                        WatchResponse.newBuilder().setWatchId(-1).setCreated(true),
                        WatchResponse.newBuilder(),
                        WatchResponse.newBuilder().addEvents(event).addEvents(event),
                        WatchResponse.newBuilder().setCanceled(true))) {
            byte[] bytes = response.build().toByteArray();
            stream.writeByte(0).writeInt(bytes.length).writeBytes(bytes);
        }
        int length = stream.readableBytes();
        for (int cut = 0; cut <= length; cut++) {
            Sums sums = new Sums();
            WatchEventCounter counter = new WatchEventCounter(sums);
            counter.onData(stream.slice(0, cut));
            counter.onData(stream.slice(cut, length - cut));
            assertThat(sums.created).isEqualTo(1);
            assertThat(sums.events).isEqualTo(2);
            assertThat(sums.failures).containsExactly("the server canceled a watch");
        }
    }
}
