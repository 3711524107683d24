package dev.plinth.server.clients.encoding;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.mvcc.codec.EventEncoder;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class WatchBodyTest {
    private static final byte[] EVENT =
            Event.newBuilder()
                    .setKv(
                            KeyValue.newBuilder()
                                    .setKey(ByteString.copyFromUtf8("election/1"))
                                    .setValue(ByteString.copyFromUtf8("leader")))
                    .build()
                    .toByteArray();

    private static EncodedResponse respond(byte[]... events) {
        return EncodedResponse.of(1, 2, 3, 4, WatchBody.of(5, true, List.of(events)));
    }

    private static WatchResponse received(EncodedResponse reply) throws IOException {
        return reply.detached().toWatchResponse();
    }

    @Test
    void callersInTheProcessGetTheSameMessageAsOthers() throws IOException {
        EncodedResponse reply = respond(EVENT, EVENT);

        assertThat(received(reply)).isEqualTo(WatchResponse.parseFrom(reply.toByteArray()));
    }

    @Test
    void joinedEventsGiveTheSameBytes() throws IOException {
        List<byte[]> events = List.of(EVENT, new byte[0], new byte[20_000]);
        WatchBody separate = WatchBody.of(5, false, events);
        byte[] fields = EventEncoder.asResponseFields(events);
        WatchBody joined = new WatchBody(5, false, events, fields, separate.size());

        assertThat(EncodedResponse.withoutHeader(joined).toByteArray())
                .isEqualTo(EncodedResponse.withoutHeader(separate).toByteArray());
    }

    @Test
    void valuesAreNotCopied() throws IOException {
        byte[] event = EVENT.clone();

        WatchResponse response = received(respond(event));
        event[event.length - 1] = '!';

        assertThat(response.getEvents(0).getKv().getValue().toStringUtf8()).isEqualTo("leade!");
    }
}
