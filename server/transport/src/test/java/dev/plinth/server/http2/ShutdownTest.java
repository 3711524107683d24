package dev.plinth.server.http2;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;

final class ShutdownTest extends OpenConnection {
    private void announce() {
        ConnectionHandler.shutDown(client.socket());
        assertThat(client.exchange())
                .containsExactly("GOAWAY 2147483647 NO_ERROR graceful_stop", "PING 1");
    }

    @Test
    void requestsBeforeTheAnswerToThePingAreServedAndLaterOnesRefused() {
        announce();
        Request request = ask(1);
        assertThat(client.ping(true, 1).headers(3, post(), true).exchange())
                .containsExactly("GOAWAY 1 NO_ERROR graceful_stop", "RESET 3 REFUSED_STREAM");
        assertThat(client.socket().isOpen()).isTrue();
        request.answer(OK);
        assertThat(client.exchange()).containsExactly("HEADERS 1 :status=200 END");
        assertThat(client.socket().isOpen()).isFalse();
    }

    @Test
    void idleConnectionClosesAfterTheAnswerToThatPingOnly() {
        announce();
        assertThat(client.ping(true, 0).exchange()).isEmpty();
        assertThat(client.ping(true, 1).ping(false, 5).headers(1, post(), true).exchange())
                .containsExactly("GOAWAY 0 NO_ERROR graceful_stop");
        assertThat(client.socket().isOpen()).isFalse();
        assertThat(requests).isEmpty();
    }

    @Test
    void connectionStaysOpenUntilTheSocketHasTakenTheLastResponse() {
        Request request = ask(1);
        announce();
        client.ping(true, 1).exchange();
        client.setReading(false);
        request.answer(OK);
        client.exchange();
        assertThat(client.socket().isOpen()).isTrue();
        client.setReading(true);
        assertThat(client.exchange()).containsExactly("HEADERS 1 :status=200 END");
        assertThat(client.socket().isOpen()).isFalse();
    }

    @Test
    void secondShutdownSendsNothing() {
        announce();
        ConnectionHandler.shutDown(client.socket());
        assertThat(client.exchange()).isEmpty();
    }

    @Test
    void cutSendsNothingAboutTheStreams() {
        Request request = open(1);
        var _ = ConnectionHandler.closeAbruptly(client.socket());
        assertThat(client.exchange()).isEmpty();
        assertThat(request.events).containsExactly("closed unanswered");
    }

    @Test
    void connectionOfAnotherProtocolClosesAtOnce() {
        EmbeddedChannel other = new EmbeddedChannel();
        ConnectionHandler.shutDown(other);
        other.runPendingTasks();
        assertThat(other.isOpen()).isFalse();
    }
}
