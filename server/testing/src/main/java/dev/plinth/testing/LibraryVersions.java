package dev.plinth.testing;

import dev.plinth.server.boot.EmbeddedMember;
import java.io.IOException;
import java.net.URL;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.ServiceConfigurationError;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Adds a hint to a failure of the test server if the user's project has other versions of Plinth's
 * libraries, such as Netty or gRPC. Many other versions work, so none is refused. This class
 * compares the versions only after something has failed.
 */
final class LibraryVersions {
    /**
     * A library, and the version with which Plinth is built.
     *
     * @param jarNameRegex a regular expression for the names of its jars, without the version
     */
    record Library(String name, String version, String jarNameRegex) {
        /**
         * Returns the versions of this library that the URLs name. Each URL points to a jar, or to
         * a file in a jar.
         */
        List<String> versionsIn(List<String> urls) {
            Pattern jar =
                    Pattern.compile("/(?:" + jarNameRegex + ")-(\\d[^/]*?)(-linux-\\w+)?\\.jar");
            return urls.stream()
                    .map(jar::matcher)
                    .filter(Matcher::find)
                    .map(found -> found.group(1))
                    .distinct()
                    .sorted()
                    .toList();
        }
    }

    /**
     * The libraries that the server uses. {@code LibraryVersionsTest} fails if a version here
     * differs from that of the build.
     */
    static final List<Library> NEEDED =
            List.of(
                    new Library(
                            "Netty",
                            "4.2.22.Final",
                            "netty-(?:buffer|codec-base|codec-http2?|common|handler|handler-proxy"
                                    + "|resolver|transport|transport-\\w+-(?:epoll|unix-common))"),
                    new Library(
                            "netty-tcnative",
                            "2.0.86.Final",
                            "netty-tcnative-(?:classes|boringssl-static)"),
                    new Library(
                            "gRPC",
                            "1.86.0",
                            "grpc-(?:api|core|netty|protobuf|services|stub|util)"),
                    new Library("protobuf", "4.37.1", "protobuf-java(?:-util)?"),
                    new Library("Guava", "33.8.0-jre", "guava"),
                    new Library("Gson", "2.15.0", "gson"),
                    new Library(
                            "OpenTelemetry",
                            "1.69.1",
                            "opentelemetry-(?:api|context|exporter-otlp|sdk-common|sdk-trace)"),
                    new Library("Bouncy Castle", "1.87", "bcprov-jdk\\w+"),
                    new Library("Nimbus JOSE+JWT", "10.11.1", "nimbus-jose-jwt"));

    private static final String REMEDY =
            "Depend on plinth-testing with the classifier \"shaded\" and exclude all its"
                    + " dependencies, or set the needed versions in dependencyManagement. See"
                    + " \"Add it to a project\" in docs/libraries/testing.md";

    private LibraryVersions() {}

    /**
     * Runs an action that uses the libraries, and explains its failure if other versions of them
     * may be the cause.
     */
    static <T> T withVersionHint(Supplier<T> action) {
        return withVersionHint(action, LibraryVersions::sharedJars);
    }

    /**
     * Runs an action. If it fails and versions differ, a hint names them. A linkage error is
     * wrapped in an {@link IllegalStateException} with the hint. Any other failure gets the hint as
     * a suppressed exception, because it may be a timeout that a linkage error on another thread
     * has caused.
     */
    static <T> T withVersionHint(Supplier<T> action, Supplier<List<String>> jars) {
        try {
            return action.get();
        } catch (RuntimeException | LinkageError | ServiceConfigurationError e) {
            String differences = differences(jars.get());
            if (differences.isEmpty()) {
                throw e;
            }
            String text = "plinth-testing needs " + differences + ". " + REMEDY;
            if (isLinkage(e)) {
                throw new IllegalStateException(text, e);
            }
            e.addSuppressed(new IllegalStateException("a possible cause: " + text));
            throw e;
        }
    }

    private static String differences(List<String> jars) {
        List<String> all = new ArrayList<>();
        for (Library library : NEEDED) {
            List<String> others = new ArrayList<>(library.versionsIn(jars));
            others.remove(library.version());
            if (!others.isEmpty()) {
                all.add(
                        "%s %s (the project has %s)"
                                .formatted(
                                        library.name(),
                                        library.version(),
                                        String.join(" and ", others)));
            }
        }
        return String.join(", ", all);
    }

    private static boolean isLinkage(Throwable failure) {
        Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        for (@Nullable Throwable cause = failure;
                cause != null && seen.add(cause);
                cause = cause.getCause()) {
            if (cause instanceof LinkageError || cause instanceof ServiceConfigurationError) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns a URL in each jar that the server shares with the project. The names of the jars are
     * the only place where all libraries state their versions.
     */
    static List<String> sharedJars() {
        Class<?> server = EmbeddedMember.class;
        // The shaded jar has its own copies of all libraries, so it shares none.
        if (server.getName().startsWith("dev.plinth.shaded.")) {
            return List.of();
        }
        try {
            return Collections.list(server.getClassLoader().getResources("META-INF/MANIFEST.MF"))
                    .stream()
                    .map(URL::toString)
                    .toList();
        } catch (IOException _) {
            // The failure that was to be explained matters more.
            return List.of();
        }
    }
}
