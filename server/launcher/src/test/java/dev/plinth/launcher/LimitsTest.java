package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Checkout;
import dev.plinth.server.testing.LimitTable;
import dev.plinth.server.testing.LimitTable.Limit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that the table of limits matches the code, and that the tests that it names exist. */
class LimitsTest {
    @Test
    void tableMatchesTheCode() {
        List<String> wrong = new ArrayList<>();
        for (Limit limit : LimitTable.all()) {
            if (!limit.found().equals(limit.value())) {
                wrong.add(limit + ": " + limit.found());
            }
        }
        assertThat(wrong).isEmpty();
    }

    @Test
    void testsNamedInTheTableExist() throws IOException {
        List<String> missing = new ArrayList<>();
        List<Path> tests = Checkout.files(".*/src/test/.*\\.java");
        for (Limit limit : LimitTable.all()) {
            if (!limit.test().isEmpty() && !exists(limit.test(), tests)) {
                missing.add(limit.test());
            }
        }
        assertThat(missing).isEmpty();
    }

    private static boolean exists(String test, List<Path> tests) throws IOException {
        String[] parts = test.split("#", 2);
        for (Path file : tests) {
            if (file.getFileName().toString().equals(parts[0] + ".java")
                    && (parts.length == 1
                            || Files.readString(file).contains("void " + parts[1] + "("))) {
                return true;
            }
        }
        return false;
    }
}
