package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.WritePath;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Other releases read and write these texts. */
class TakeOverMessageTest {
    @Test
    void socketKeepsItsText() throws IOException {
        SharedSocket socket =
                new SharedSocket(
                        new SharedSocket.Address("/run/a b=ü", -1),
                        false,
                        SharedSocket.NO_DESCRIPTOR);
        String text = "socket host=%2Frun%2Fa+b%3D%C3%BC port=-1 keyspace=false";

        assertThat(TakeOverMessage.socketOffer(socket).encode()).isEqualTo(text);
        assertThat(TakeOverMessage.decode(text + " later=1 bare").socket()).isEqualTo(socket);
    }

    @Test
    void writePathKeepsItsTextAndIsOptional() throws IOException {
        String text = "released write-path=direct%2Bdsync";

        assertThat(TakeOverMessage.filesReleased(WritePath.DIRECT_DSYNC, null).encode())
                .isEqualTo(text);
        assertThat(TakeOverMessage.decode(text).writePath()).isEqualTo(WritePath.DIRECT_DSYNC);
        assertThat(TakeOverMessage.decode("released write-path=unknown").writePath()).isNull();
        assertThat(TakeOverMessage.filesReleased(null, null).writePath()).isNull();
    }

    @Test
    void closedLogKeepsItsTextAndIsOptional() throws IOException {
        ClosedLog log = new ClosedLog(9, 2, "0-0.wal", 64, -5, 128);
        String text =
                "released mark-index=9 mark-term=2 segment=0-0.wal end-offset=128 replay-offset=64 replay-crc=-5";

        assertThat(TakeOverMessage.filesReleased(null, log).encode()).isEqualTo(text);
        assertThat(TakeOverMessage.decode(text).closedLog()).isEqualTo(log);
        assertThat(TakeOverMessage.decode("released").closedLog()).isNull();
    }

    @Test
    void unexpectedMessagesAreErrorsThatSayWhy() {
        assertThatThrownBy(() ->
                        TakeOverMessage.decode("refused reason=not+now")
                                .requireVerb(TakeOverConnection.MEMBER))
                .hasMessage("not now");
        assertThatThrownBy(() ->
                        TakeOverMessage.decode("switch").requireVerb(TakeOverConnection.PREPARE))
                .hasMessage("expected the message \"prepare\", got \"switch\"");
        assertThatThrownBy(() -> TakeOverMessage.decode("drop number=%"))
                .isInstanceOf(IOException.class);
        assertThatThrownBy(() -> TakeOverMessage.decode("drop number=x").number("number"))
                .isInstanceOf(IOException.class);
    }
}
