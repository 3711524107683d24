package dev.plinth.testing;

import dev.plinth.client.Delete;
import dev.plinth.client.KeyRange;
import dev.plinth.client.PlinthClient;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Provides JUnit tests with a server: one per test class, with all keys deleted before each test.
 * Nested test classes use the server of the outer class. Tests get it through parameters of the
 * types {@link PlinthServer}, {@link PlinthClient} (connected to all members) and {@link
 * Endpoints}.
 *
 * <pre>{@code
 * @ExtendWith(PlinthExtension.class) class MyTest {
 *     @Test
 *     void works(PlinthClient client) { … } }
 * }</pre>
 *
 * <p>To configure the server, register the extension as a static field: {@code @RegisterExtension
 * static PlinthExtension plinth = PlinthExtension.of(PlinthServer.builder().members(3))}.
 */
public final class PlinthExtension
        implements BeforeAllCallback, BeforeEachCallback, AfterAllCallback, ParameterResolver {
    private static final Map<Class<?>, Function<PlinthServer, Object>> PARAMETERS =
            Map.of(
                    PlinthServer.class,
                    server -> server,
                    PlinthClient.class,
                    PlinthServer::client,
                    Endpoints.class,
                    server -> new Endpoints(server.endpoints()));

    private final PlinthServer.Builder settings;
    private @Nullable PlinthServer server;

    /** JUnit's unique ID of the test class for which the server was started. */
    private @Nullable String ownerClassId;

    /** Creates an extension with a single member. JUnit calls this constructor. */
    public PlinthExtension() {
        this(PlinthServer.builder());
    }

    private PlinthExtension(PlinthServer.Builder settings) {
        this.settings = settings;
    }

    /** Creates an extension with a configured server. */
    public static PlinthExtension of(PlinthServer.Builder settings) {
        return new PlinthExtension(settings);
    }

    /**
     * Returns the server of the running test class.
     *
     * @throws IllegalStateException if no test class is running
     */
    public PlinthServer server() {
        PlinthServer running = server;
        if (running == null) {
            throw new IllegalStateException("no test class is running");
        }
        return running;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        // JUnit also calls this and afterAll for each nested test class. They all use the server
        // of the outer class, which only ends with that class.
        if (server == null) {
            server = settings.start();
            ownerClassId = context.getUniqueId();
        }
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        PlinthClient client = server().client();
        var _ =
                LibraryVersions.withVersionHint(
                        () -> client.kv().delete(Delete.of(KeyRange.all())));
    }

    @Override
    public void afterAll(ExtensionContext context) {
        PlinthServer running = server;
        if (running != null && context.getUniqueId().equals(ownerClassId)) {
            server = null;
            running.close();
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return PARAMETERS.containsKey(parameter.getParameter().getType());
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        Function<PlinthServer, Object> maker = PARAMETERS.get(parameter.getParameter().getType());
        if (maker == null) {
            throw new IllegalStateException("unsupported parameter: " + parameter);
        }
        return maker.apply(server());
    }
}
