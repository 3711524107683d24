package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class V2DataGuardTest {
    private static final String VALUE = "{\"Value\":\"v\",\"Children\":null}";

    private static String directory(String children) {
        return "{\"Value\":\"\",\"Children\":{" + children.replace('\'', '"') + "},\"More\":1}";
    }

    private static @Nullable String found(String keys, String users) {
        String auth =
                "'enabled':" + VALUE + ",'roles':" + directory("") + ",'users':" + directory(users);
        String top =
                "'0':"
                        + directory("'version':" + VALUE)
                        + ",'1':"
                        + directory(keys)
                        + ",'2':"
                        + directory(auth);
        return V2DataGuard.firstDataPath(("{\"Root\":" + directory(top) + "}").getBytes(UTF_8));
    }

    @Test
    void keysAndUsersAreData() {
        assertThat(found("'key':" + VALUE, "")).isEqualTo("/1/key");
        assertThat(found("'folder':" + directory(""), "")).isEqualTo("/1/folder");
        assertThat(found("", "'root':" + VALUE)).isEqualTo("/2/users/root");
    }

    @Test
    void membersAndEmptyDirectoriesOfTheStoreAreNot() {
        assertThat(found("", "")).isNull();
        assertThat(V2DataGuard.firstDataPath(new byte[0])).isNull();
    }
}
