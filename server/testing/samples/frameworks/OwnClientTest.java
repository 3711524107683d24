package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.testing.PlinthExtension;
import io.grpc.Status;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(PlinthExtension.class)
class OwnClientTest {
    @Test
    void getsTheClientOfTheProject(PlinthClient client) {
        client.kv().put(Bytes.of("key"), Bytes.of("value"));
        EtcdException refusal =
                assertThrows(EtcdException.class, () -> client.auth().deleteUser("nobody"));
        assertEquals(Status.Code.FAILED_PRECONDITION, refusal.code());
    }
}
