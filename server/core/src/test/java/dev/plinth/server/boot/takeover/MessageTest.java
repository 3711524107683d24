package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.WritePath;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Other releases read and write these texts. */
class MessageTest {
    @Test
    void socketKeepsItsText() throws IOException {
        SharedSocket socket =
                new SharedSocket(
                        new SharedSocket.Address("/run/a b=ü", -1),
                        false,
                        SharedSocket.NO_DESCRIPTOR);
        String text = "socket host=%2Frun%2Fa+b%3D%C3%BC port=-1 keyspace=false";

        assertThat(Message.offering(socket).encode()).isEqualTo(text);
        assertThat(Message.decode(text + " later=1 bare").socket()).isEqualTo(socket);
    }

    @Test
    void writePathKeepsItsTextAndIsOptional() throws IOException {
        String text = "released write-path=direct%2Bdsync";

        assertThat(Message.releasing(WritePath.DIRECT_DSYNC).encode()).isEqualTo(text);
        assertThat(Message.decode(text).writePath()).isEqualTo(WritePath.DIRECT_DSYNC);
        assertThat(Message.decode("released write-path=unknown").writePath()).isNull();
        assertThat(Message.releasing(null).writePath()).isNull();
    }

    @Test
    void unexpectedMessagesAreErrorsThatSayWhy() {
        assertThatThrownBy(() -> Message.decode("refused reason=not+now").require(Link.MEMBER))
                .hasMessage("not now");
        assertThatThrownBy(() -> Message.decode("switch").require(Link.PREPARE))
                .hasMessage("expected the message \"prepare\", got \"switch\"");
        assertThatThrownBy(() -> Message.decode("drop number=%")).isInstanceOf(IOException.class);
        assertThatThrownBy(() -> Message.decode("drop number=x").number("number"))
                .isInstanceOf(IOException.class);
    }
}
