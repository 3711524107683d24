package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.testing.PlinthExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(PlinthExtension.class)
class StoreTest {
    @Test
    void stores(PlinthClient client) {
        client.kv().put(Bytes.of("key"), Bytes.of("value"));
        assertEquals("value", client.kv().get(Bytes.of("key")).orElseThrow().value().utf8());
    }
}
