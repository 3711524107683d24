package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.StringValue;
import dev.plinth.server.clients.api.InsightCalls;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ChunkJsonTest {
    private static Transfer step(String data) {
        return new Transfer(Transfer.Action.WRITE_PIECE, "é\"data\":\"\"", "1f", 7, data);
    }

    @Test
    void aPastedPieceIsOrdinaryJsonAndCanBeCutOutAgain() {
        StringValue message =
                ChunkJson.encodeWithData(step(""), ChunkJson.base64Of(new byte[] {-1, -2}));
        assertThat(InsightCalls.decode(message, Transfer.class)).isEqualTo(step("//4="));

        ChunkJson cut = ChunkJson.split(message);
        assertThat(cut.base64()).isEqualTo("//4=");
        assertThat(InsightCalls.decode(cut.document(), Transfer.class)).isEqualTo(step(""));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "{}", "{\"data\": \"AA\"}", "{\"data\":\"\\/\\/4=\"}", "{\"data\":\"AA"})
    void otherSpellingsAreLeftToGson(String document) {
        StringValue message = StringValue.of(document);
        assertThat(ChunkJson.split(message)).isEqualTo(new ChunkJson(message, ""));
    }
}
