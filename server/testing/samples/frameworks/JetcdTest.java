package com.example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.testing.Endpoints;
import dev.plinth.testing.PlinthExtension;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(PlinthExtension.class)
class JetcdTest {
    @Test
    void stores(Endpoints endpoints, PlinthClient client) throws Exception {
        try (Client jetcd = Client.builder().endpoints("http://" + endpoints.first()).build()) {
            jetcd.getKVClient()
                    .put(ByteSequence.from("key", UTF_8), ByteSequence.from("value", UTF_8))
                    .get(2, TimeUnit.MINUTES);
        }
        assertEquals("value", client.kv().get(Bytes.of("key")).orElseThrow().value().utf8());
    }
}
