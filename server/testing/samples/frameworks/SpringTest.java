package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.testing.PlinthExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;

/** The application runs a server with the project's Netty beside Plinth. */
@ExtendWith(PlinthExtension.class)
@SpringBootTest(
        classes = SpringTest.Shop.class,
        webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT,
        properties = "server.address=127.0.0.1")
class SpringTest {
    @SpringBootConfiguration
    @EnableAutoConfiguration
    static class Shop {}

    @Value("${local.server.port}")
    String port;

    @Test
    void stores(PlinthClient client) {
        client.kv().put(Bytes.of("port"), Bytes.of(port));
        assertEquals(port, client.kv().get(Bytes.of("port")).orElseThrow().value().utf8());
    }
}
