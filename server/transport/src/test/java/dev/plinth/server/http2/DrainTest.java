package dev.plinth.server.http2;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class DrainTest extends OpenConnection {
    private boolean drain(boolean isLate) {
        return client.socket().pipeline().get(ConnectionHandler.class).drain(isLate);
    }

    private void announce() {
        assertThat(drain(false)).isFalse();
        assertThat(client.exchange())
                .containsExactly("GOAWAY 2147483647 NO_ERROR graceful_stop", "PING 1");
    }

    @Test
    void requestThatCrossesTheAnnouncementIsServedAndAnEndlessOneIsNotAwaited() {
        Request endless = open(1);
        endless.isAwaited = false;
        announce();
        assertThat(drain(false)).isFalse();
        Request crossing = ask(3);
        assertThat(client.ping(true, 1).exchange())
                .containsExactly("GOAWAY 3 NO_ERROR graceful_stop");
        assertThat(drain(true)).isFalse();

        crossing.answer(OK);
        assertThat(client.exchange()).containsExactly("HEADERS 3 :status=200 END");
        assertThat(drain(false)).isTrue();
        // A status would make etcd's client give up its watch.
        assertThat(client.exchange()).isEmpty();
        assertThat(endless.events).containsExactly("closed unanswered");
    }

    @Test
    void clientThatDoesNotConfirmLearnsWhichRequestsItMayRepeat() {
        announce();
        assertThat(drain(true)).isFalse();
        assertThat(client.headers(1, post(), true).exchange())
                .containsExactly("GOAWAY 0 NO_ERROR graceful_stop", "RESET 1 REFUSED_STREAM");
        assertThat(drain(true)).isTrue();
        assertThat(requests).isEmpty();
    }
}
