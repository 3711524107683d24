package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

final class EntryReaderTest {
    @Test
    void headerMayNameAUserInAnyBytes() throws Exception {
        // header { ID 7, username 61 ff, auth_revision 3 } and an empty put, in a larger array.
        byte[] entry = HexFormat.of().parseHex("0000" + "a2060808071202" + "61ff1803" + "2200");
        EntryReader reader = new EntryReader();
        reader.read(entry, 2, entry.length - 2);
        assertThat(reader.requestId()).isEqualTo(7);
        assertThat(reader.username()).isEqualTo("a\uDCFF");
        assertThat(reader.authRevision()).isEqualTo(3);
        assertThat(reader.requestField()).isEqualTo(InternalRaftRequest.PUT_FIELD_NUMBER);
    }
}
