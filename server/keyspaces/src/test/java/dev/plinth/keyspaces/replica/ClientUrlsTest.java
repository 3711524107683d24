package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.server.config.ListenUrl;
import java.util.List;
import org.junit.jupiter.api.Test;

class ClientUrlsTest {
    private static List<String> urls(int port, List<String> serverNames, List<String> clientNames) {
        return ClientUrls.of(
                new Address(port, serverNames, clientNames),
                ListenUrl.parseList("http://a:1,https://[::1]:2,unix://socket"),
                ListenUrl.parseList("http://0.0.0.0:1"));
    }

    @Test
    void noUrlLeadsToTheMainStore() {
        assertThat(urls(9, List.of(), List.of())).containsExactly("http://a:9", "https://[::1]:9");
        assertThat(urls(9, List.of(), List.of("c"))).containsExactly("https://[::1]:9");
        assertThat(urls(0, List.of("shop.db"), List.of())).containsExactly("https://shop.db:2");
        assertThat(urls(0, List.of(), List.of("c"))).containsExactly("https://[::1]:2");
        assertThat(urls(0, List.of(), List.of())).isEmpty();
    }

    @Test
    void ownPortIsPublishedOnlyWithTheSchemesThatItServes() {
        assertThat(urlsFor("http://127.0.0.1:1,https://0.0.0.0:2")).containsExactly("https://b:9");
        assertThat(urlsFor("http://127.0.0.1:1,https://127.0.0.2:2"))
                .containsExactly("http://a:9", "https://b:9");
    }

    @Test
    void plainPortOnAnotherAddressDoesNotCount() {
        String both = "http://10.0.0.1:1,https://10.0.0.1:2";
        assertThat(
                        ClientUrls.of(
                                new Address(9, List.of(), List.of()),
                                ListenUrl.parseList(both),
                                ListenUrl.parseList(both + ",http://127.0.0.1:1")))
                .containsExactly("https://10.0.0.1:9");
    }

    private static List<String> urlsFor(String listening) {
        return ClientUrls.of(
                new Address(9, List.of(), List.of()),
                ListenUrl.parseList("http://a:1,https://b:2"),
                ListenUrl.parseList(listening));
    }
}
