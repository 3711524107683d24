package dev.plinth.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LibraryVersionsTest {
    private static final List<String> OTHER_VERSIONS =
            urls(
                    "netty-common-4.1.130.Final.jar",
                    "netty-transport-native-epoll-4.1.100.Final-linux-x86_64.jar",
                    "protobuf-java-3.25.5.jar",
                    "grpc-netty-shaded-1.50.0.jar",
                    "guava-testlib-18.0.jar");

    private static List<String> urls(String... jars) {
        return Stream.of(jars)
                .map(jar -> "jar:file:/repository/" + jar + "!/META-INF/MANIFEST.MF")
                .toList();
    }

    private static Throwable explained(List<String> jars, RuntimeException failure) {
        Supplier<String> failing =
                () -> {
                    throw failure;
                };
        return catchThrowable(() -> LibraryVersions.withVersionHint(failing, () -> jars));
    }

    @Test
    void theNeededVersionsAreThoseOfTheBuild() {
        List<String> jars = LibraryVersions.sharedJars();
        assertThat(LibraryVersions.NEEDED)
                .allSatisfy(library ->
                        assertThat(library.versionsIn(jars)).containsExactly(library.version()));
    }

    @Test
    void aLinkageErrorNamesLibrariesVersionsAndRemedyInOneLine() {
        RuntimeException failure = new RuntimeException(new NoSuchMethodError("gone"));
        Throwable thrown = explained(OTHER_VERSIONS, failure);
        assertThat(thrown).isInstanceOf(IllegalStateException.class).cause().isSameAs(failure);
        assertThat(thrown.getMessage())
                .matches(
                        "plinth-testing needs Netty 4\\S+ \\(the project has 4.1.100.Final and"
                                + " 4.1.130.Final\\), protobuf 4\\S+ \\(the project has 3.25.5\\)\\."
                                + " .*classifier \"shaded\".*");
    }

    @Test
    void otherFailuresKeepTheirTypeAndGetAHint() {
        RuntimeException failure = new IllegalArgumentException("timed out");
        assertThat(explained(OTHER_VERSIONS, failure)).isSameAs(failure);
        assertThat(failure.getSuppressed()[0]).hasMessageContaining("3.25.5");
    }

    @Test
    void withTheNeededVersionsAFailureStaysAsItIs() {
        RuntimeException failure = new RuntimeException(new UnsatisfiedLinkError("not Linux"));
        assertThat(explained(LibraryVersions.sharedJars(), failure))
                .isSameAs(failure)
                .hasNoSuppressedExceptions();
    }

    @Test
    void otherVersionsThatWorkAreAccepted() {
        assertThat(LibraryVersions.withVersionHint(() -> "started", () -> OTHER_VERSIONS))
                .isEqualTo("started");
    }
}
