package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.testing.PlinthExtension;
import dev.plinth.testing.PlinthServer;
import io.quarkus.test.common.QuarkusTestResource;
import io.quarkus.test.common.QuarkusTestResourceLifecycleManager;
import io.quarkus.test.junit.QuarkusTest;
import java.util.Map;
import org.eclipse.microprofile.config.inject.ConfigProperty;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Starts a server in both ways: as a resource for the application, and with the extension. */
@QuarkusTest
@QuarkusTestResource(QuarkusStoreTest.Store.class)
@ExtendWith(PlinthExtension.class)
class QuarkusStoreTest {
    public static class Store implements QuarkusTestResourceLifecycleManager {
        private PlinthServer server;

        @Override
        public Map<String, String> start() {
            server = PlinthServer.start();
            return Map.of("store.endpoint", server.endpoint());
        }

        @Override
        public void stop() {
            if (server != null) {
                server.close();
            }
        }
    }

    @ConfigProperty(name = "store.endpoint")
    String endpoint;

    @Test
    void storesInTheResource() {
        try (PlinthClient client = PlinthClient.of(endpoint)) {
            stores(client);
        }
    }

    @Test
    void stores(PlinthClient client) {
        client.kv().put(Bytes.of("key"), Bytes.of("value"));
        assertEquals("value", client.kv().get(Bytes.of("key")).orElseThrow().value().utf8());
    }
}
