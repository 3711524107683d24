package dev.plinth.launcher.manual;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/**
 * Keeps {@code docs/reference} current. With the system property {@code plinth.docs.rewrite=true},
 * it writes the pages instead of comparing them.
 */
class ReferenceTest {
    @Test
    void flagsAreCurrent() throws IOException {
        check("flags.md", FlagPage.text());
    }

    @Test
    void metricsAreCurrent() throws IOException {
        check("metrics.md", MetricPage.text());
    }

    @Test
    void commandsAreCurrent() throws Exception {
        check("commands.md", CommandPage.text());
    }

    @Test
    void limitsAreCurrent() throws IOException {
        check("limits.md", LimitPage.text());
    }

    @Test
    void callsAndEndpointsAreCurrent() throws IOException {
        check("api.md", ApiPage.text());
    }

    private static void check(String name, String generated) throws IOException {
        Path page = Checkout.TOP.resolve("docs/reference").resolve(name);
        if (Boolean.getBoolean("plinth.docs.rewrite")) {
            Files.writeString(page, generated);
        }
        assertThat(page)
                .as("%s, which this test rewrites with -Dplinth.docs.rewrite=true", name)
                .hasContent(generated);
    }
}
