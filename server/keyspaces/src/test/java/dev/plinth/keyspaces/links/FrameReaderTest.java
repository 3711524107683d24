package dev.plinth.keyspaces.links;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FrameReaderTest {
    private final ByteBuf stream = Unpooled.buffer();
    private final List<String> read = new ArrayList<>();

    @BeforeEach
    void writeFrames() {
        FrameWriter writer =
                new FrameWriter(
                        new LinkWire() {
                            @Override
                            public ByteBuf allocate(int bytes) {
                                return Unpooled.buffer(bytes, bytes);
                            }

                            @Override
                            public boolean isWritable() {
                                return true;
                            }

                            @Override
                            public void write(ByteBuf frames) {
                                stream.writeBytes(frames);
                            }

                            @Override
                            public void flush() {}

                            @Override
                            public void close() {}
                        });
        Message append =
                Message.of(MessageType.APP)
                        .to(2)
                        .entries(List.of(Entry.proposal(new byte[700])))
                        .build();
        Message beat = Message.of(MessageType.HEARTBEAT).to(2).vote(9).build();
        writer.write(LinkFrame.Kind.PRESENT, -7, -1, 0, 5);
        writer.write(LinkFrame.Kind.DATA, 3, -7, -1, -2, append, FrameWriter.size(append));
        writer.write(LinkFrame.Kind.MESSAGE, 0, 8, 1, 2, beat, FrameWriter.size(beat));
        writer.flush();
    }

    private FrameReader reader() {
        read.clear();
        return new FrameReader((frame, message) ->
                read.add(
                        frame.kind
                                + " "
                                + frame.sequence
                                + " "
                                + frame.clusterId
                                + " "
                                + frame.senderRun
                                + " "
                                + frame.receiverRun
                                + " "
                                + (message == null
                                        ? frame.value
                                        : message.entries().size() + "/" + message.vote())));
    }

    @Test
    void framesMayBeSplitAnywhere() throws Exception {
        for (int split = 0; split <= stream.readableBytes(); split++) {
            FrameReader reader = reader();
            reader.read(stream.slice(0, split));
            reader.read(stream.slice(split, stream.readableBytes() - split));
            assertThat(read)
                    .containsExactly(
                            "PRESENT 0 -7 -1 0 5", "DATA 3 -7 -1 -2 1/0", "MESSAGE 0 8 1 2 0/9");
        }
    }

    @Test
    void damagedBytesAreReadOrRefused() {
        Random random = new Random(59);
        int refused = 0;
        for (int round = 0; round < 5000; round++) {
            ByteBuf damaged = stream.copy();
            int length = damaged.readableBytes();
            for (int changes = 1 + random.nextInt(4); changes > 0; changes--) {
                // Most bytes are payload, and the structure is at both ends.
                int at = random.nextInt(90);
                damaged.setByte(random.nextBoolean() ? at : length - 1 - at, random.nextInt());
            }
            try {
                reader().read(damaged);
                assertThat(damaged.isReadable()).isFalse();
            } catch (StreamFormatException _) {
                refused++;
            }
        }
        assertThat(refused).isBetween(500, 4900);
    }
}
