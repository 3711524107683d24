package dev.plinth.server.http2;

import static io.netty.handler.codec.http2.Http2CodecUtil.FRAME_HEADER_LENGTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.handler.codec.http2.Http2Exception;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class HeaderBlockTest extends OpenConnection {
    private static final HeaderBlock HEAD =
            HeaderBlock.headers(200).buildWithIndexedHeader("a", "1");
    private static final HeaderBlock TAIL = HeaderBlock.trailers().buildWithIndexedHeader("b", "2");

    private void assertResponseIsDecoded(int stream) {
        Request request = ask(stream);
        request.stream.writeHeaders(HEAD, false);
        request.answer(TAIL);
        assertThat(client.exchange())
                .containsExactly(
                        "HEADERS " + stream + " :status=200 a=1", "HEADERS " + stream + " b=2 END");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 126, 127, 128, 254, 255, 16_377, 16_510, 16_511})
    void valuesOfAnyLengthAreDecoded(int length) {
        String value = "v".repeat(length);
        ask(1).answer(HeaderBlock.headers(404).add("a", value).build());
        assertThat(client.exchange()).containsExactly("HEADERS 1 :status=404 a=" + value + " END");
    }

    @Test
    void frequentHeaderTakesOneByteFromItsSecondUse() {
        assertResponseIsDecoded(1);
        assertResponseIsDecoded(3);
        ask(5).answer(TAIL);
        assertThat(client.skipFrames()).isEqualTo(FRAME_HEADER_LENGTH + 1);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 40, 4095, 65_536})
    void clientMayChangeItsTableAtAnyTime(int bytes) throws Http2Exception {
        assertResponseIsDecoded(1);
        client.headerTable(bytes);
        assertResponseIsDecoded(3);
        client.headerTable(0);
        assertResponseIsDecoded(5);
        client.headerTable(4096);
        assertResponseIsDecoded(7);
    }
}
