package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.Member;
import org.junit.jupiter.api.Test;

class ProxyDirectoryTest {
    private static final Member PROXY =
            Member.newBuilder().setName("vm").addClientURLs("127.0.0.1:23790").build();

    /** As etcd 3.5.30 writes it. */
    private static final String ENTRY =
            "{\"Op\":0,\"Addr\":\"127.0.0.1:23790\",\"Metadata\":\"{\\\"name\\\":\\\"vm\\\"}\"}";

    @Test
    void entriesHaveTheFormatOfEtcd() {
        assertThat(ProxyDirectory.encode(PROXY)).isEqualTo(ENTRY);
        assertThat(ProxyDirectory.decode(ENTRY)).contains(PROXY);
    }

    @Test
    void readsIncompleteEntriesOfOtherPrograms() {
        assertThat(ProxyDirectory.decode("{\"Addr\":\"a:1\",\"Metadata\":null}"))
                .contains(Member.newBuilder().addClientURLs("a:1").build());
        assertThat(ProxyDirectory.decode("{\"Addr\":\"a:1\",\"Metadata\":\"{\"}"))
                .contains(Member.newBuilder().addClientURLs("a:1").build());
        assertThat(ProxyDirectory.decode("{\"Op\":0}")).isEmpty();
        assertThat(ProxyDirectory.decode("[1]")).isEmpty();
        assertThat(ProxyDirectory.decode("{\"Addr\"")).isEmpty();
    }
}
