package dev.plinth.server.clients.status;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the console's own decoder of keys and values in Node.js. */
class ConsoleTextIT {
    @Test
    void differentBytesNeverLookTheSame(@TempDir Path folder) throws Exception {
        for (String name : List.of("values.js", "protobuf.js", "values-test.js")) {
            try (InputStream in = WebConsole.class.getResourceAsStream("console/" + name)) {
                Files.copy(Objects.requireNonNull(in), folder.resolve(name));
            }
        }
        Files.writeString(folder.resolve("package.json"), "{\"type\":\"module\"}");
        Process node;
        try {
            node =
                    new ProcessBuilder("node", "values-test.js")
                            .directory(folder.toFile())
                            .redirectErrorStream(true)
                            .start();
        } catch (IOException _) {
            node = Assumptions.abort("no Node.js: install nodejs");
        }
        String output = new String(node.getInputStream().readAllBytes(), UTF_8);
        assertThat(node.waitFor()).as(output).isZero();
    }
}
