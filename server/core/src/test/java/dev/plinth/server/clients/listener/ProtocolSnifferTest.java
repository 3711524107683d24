package dev.plinth.server.clients.listener;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.ConnectionSettings;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class ProtocolSnifferTest {
    @Test
    void silentClientIsClosedAfterFiveMinutes() {
        EmbeddedChannel connection = new EmbeddedChannel();
        connection.freezeTime();
        connection
                .pipeline()
                .addLast(
                        new ProtocolSniffer(null, new ConnectionSettings(1, 0, 0, 0), false, null));
        connection.advanceTimeBy(TimeUnit.MINUTES.toNanos(5) - 1, TimeUnit.NANOSECONDS);
        connection.runPendingTasks();
        assertThat(connection.isOpen()).isTrue();
        connection.advanceTimeBy(1, TimeUnit.NANOSECONDS);
        connection.runPendingTasks();
        assertThat(connection.isOpen()).isFalse();
    }
}
