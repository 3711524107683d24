package dev.plinth.testing.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Everything that a release exported still exists. Each file in {@code src/test/resources/released}
 * lists what a release added. To record a new release:
 *
 * <pre>
 * mvn test -pl server/testing -am -Dtest=ReleasedApiTest -Dplinth.release=0.6.0
 * </pre>
 *
 * <p>This needs Maven's classes: its step {@code OldMethods} adds five of the signatures.
 */
class ReleasedApiTest {
    private static final Path LISTS =
            Launcher.ofProject().resolveSibling("server/testing/src/test/resources/released");

    @Test
    void everyReleasedSignatureStillExists() throws Exception {
        Api current = Api.current();
        List<Api> releases = releases();
        assertThat(releases).hasSizeGreaterThanOrEqualTo(5);
        assertThat(releases.stream().flatMap(release -> current.breaks(release).stream()))
                .as("changes that break programs; deprecate instead")
                .isEmpty();

        String version = System.getProperty("plinth.release");
        if (version != null) {
            Api added = releases.stream().reduce(current, Api::without);
            Files.write(
                    LISTS.resolve(version + ".txt"), added.lines(), StandardOpenOption.CREATE_NEW);
        }
    }

    private static List<Api> releases() throws IOException {
        List<Api> releases = new ArrayList<>();
        try (Stream<Path> files = Files.list(LISTS)) {
            for (Path file : files.toList()) {
                releases.add(Api.parse(Files.readAllLines(file)));
            }
        }
        return releases;
    }

    /** A released type. */
    public abstract static class Before {
        public abstract void dropped();

        public void closed() {}

        public void failing() {}

        public void instance() {}

        public void kept() {}

        public List<String> result() {
            return List.of();
        }
    }

    /** Its next version. */
    public abstract static class After implements Cloneable {
        public void dropped() {}

        public final void closed() {}

        public void failing() throws IOException {}

        public static void instance() {}

        public void kept() {}

        public List<Long> result() {
            return List.of();
        }

        public void added() {}

        public abstract void duty();
    }

    @Test
    void onlyIncompatibleChangesAreReported() {
        assertThat(named(After.class).breaks(named(Before.class)))
                .containsExactlyInAnyOrder(
                        "T lost: overridable closed()",
                        "T lost: failing() void",
                        "T lost: instance() void",
                        "T lost: overridable instance()",
                        "T lost: result() java.util.List<String>",
                        "T gained: abstract duty()");
        assertThat(new Api(new TreeMap<>()).breaks(named(Before.class)))
                .containsExactly("T is gone");
    }

    private static Api named(Class<?> type) {
        return new Api(new TreeMap<>(Map.of("T", Signatures.of(type))));
    }
}
