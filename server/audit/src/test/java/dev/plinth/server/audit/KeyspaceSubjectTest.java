package dev.plinth.server.audit;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.StringValue;
import dev.plinth.server.state.apply.RequestText;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class KeyspaceSubjectTest {
    private static KeyspaceSubject of(String method, String document) {
        return Objects.requireNonNull(
                KeyspaceSubject.of("plinth.Keyspaces/" + method, StringValue.of(document)));
    }

    @Test
    void aChangeNamesWhoGetsAccess() {
        AuditLineBuilder line = new AuditLineBuilder(false);
        of("Change", "{action: CREATE, keyspace: shop, settings: {address: {clientNames: [a, b]}}}")
                .describe(line);
        assertThat(line.finish())
                .isEqualTo(
                        "{\"action\":\"CREATE\",\"keyspace\":\"shop\",\"client_names\":\"a,b\"}\n");
    }

    @Test
    void operatorsSnapshotIsADownloadAlsoIfItIsStreamed() {
        AuditLineBuilder line = new AuditLineBuilder(false);
        of("Snapshot", "{keyspace: shop, action: READ_PIECE}").describe(line);
        assertThat(line.finish()).isEqualTo("{\"action\":\"DOWNLOAD\",\"keyspace\":\"shop\"}\n");
    }

    @Test
    void piecesOfSnapshotsStayOutOfTheLogs() {
        String piece = "{\"action\":\"WRITE_PIECE\",\"data\":\"c2VjcmV0\"}";
        assertThat(of("Transfer", piece).transfersPiece()).isTrue();
        assertThat(of("Report", piece).transfersPiece()).isFalse();
        assertThat(RequestText.oneLine(StringValue.of(piece))).doesNotContain("c2VjcmV0");
    }
}
