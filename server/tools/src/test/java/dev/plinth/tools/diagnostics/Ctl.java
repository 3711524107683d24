package dev.plinth.tools.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import dev.plinth.cli.Console;
import dev.plinth.tools.ctl.CtlTool;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The result of {@code plinth ctl}, run in this process. */
public record Ctl(int code, String out, String err) {
    public static Ctl run(List<String> shared, String... words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int code =
                CtlTool.run(
                        Console.of(InputStream.nullInputStream(), out, err),
                        Map.of(),
                        Path.of(""),
                        _ -> () -> {},
                        Stream.concat(shared.stream(), Stream.of(words)).toList());
        return new Ctl(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    /** The output of a run that must have succeeded. */
    String text() {
        assertThat(code).as(out + err).isZero();
        return out;
    }

    public <T> T json(Class<T> type) {
        return new Gson().fromJson(text(), type);
    }
}
