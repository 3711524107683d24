package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.discovery.NameService;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RemoteChoiceTest {
    private static final int DRAWS = 10_000;

    private static RemoteServer remote(String host, int priority, int weight) {
        return new RemoteServer(new NameService.Target(host, 2379, priority, weight));
    }

    private static List<String> draw(int times, RemoteServer... remotes) {
        RemoteChoice choice = new RemoteChoice(List.of(remotes), new Random(7));
        List<String> drawn = new ArrayList<>();
        for (int i = 0; i < times; i++) {
            drawn.add(Objects.requireNonNull(choice.next()).target().host());
        }
        return drawn;
    }

    @Test
    void serversWithoutWeightTakeTurns() {
        assertThat(draw(6, remote("a", 0, 0), remote("b", 0, 0), remote("c", 0, 0)))
                .containsExactly("a", "b", "c", "a", "b", "c");
    }

    @Test
    void nextServerTakesTheTurnOfAFailedOne() {
        RemoteServer failed = remote("b", 0, 0);
        failed.setActive(false);
        assertThat(draw(4, remote("a", 0, 0), failed, remote("c", 0, 0)))
                .containsExactly("a", "c", "a", "c");
    }

    @Test
    void choosesTheLowestPriorityAmongActiveServers() {
        RemoteServer first = remote("a", 1, 0);
        RemoteServer second = remote("b", 2, 5);
        assertThat(draw(3, second, first)).containsOnly("a");
        first.setActive(false);
        assertThat(draw(3, second, first)).containsOnly("b");
        second.setActive(false);
        assertThat(new RemoteChoice(List.of(first, second), new Random(7)).next()).isNull();
    }

    @Test
    void serversAreChosenByWeight() {
        List<String> drawn = draw(DRAWS, remote("a", 0, 30), remote("b", 0, 10), remote("c", 0, 0));
        assertThat(Collections.frequency(drawn, "a")).isBetween(7_200, 7_650);
        assertThat(Collections.frequency(drawn, "b")).isBetween(2_300, 2_650);
        assertThat(Collections.frequency(drawn, "c")).isBetween(60, 140);
    }
}
