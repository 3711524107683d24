package dev.plinth.tools.ctl;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.cli.Console;
import dev.plinth.cli.ToolFailure;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Transactions as people type them and editors save them. A slash stands for a newline. */
class TxnScriptTest {
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

    private TxnRequest read(String text) throws ToolFailure {
        return read(text.replace('/', '\n').getBytes(UTF_8));
    }

    private TxnRequest read(byte[] input) throws ToolFailure {
        Console console =
                Console.of(
                        new ByteArrayInputStream(input), OutputStream.nullOutputStream(), errors);
        return new TxnScript(console, false).read();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "mod(\"a\") > \"0\"//put a 1//get a/",
                "mod(\"a\") > \"0\"//put a 1//get a",
                "mod(\"a\") > \"0\"\r/\r/put a 1\r/\r/get a\r/",
                "\uFEFFmod(\"a\") > \"0\"//put a 1//get a//",
                "mod(\"a\") > \"0\"//put a 1//get a/// /"
            })
    void savedFormsGiveTheSameTransaction(String text) throws ToolFailure {
        assertThat(read(text)).isEqualTo(read("mod(\"a\") > \"0\"//put a 1//get a//"));
        assertThat(errors.size()).isZero();
    }

    @ParameterizedTest
    @CsvSource({"694d7a1b2c3d4e05, 7587855204314074629", "0000000000000010, 16", "10, 10", "0, 0"})
    void aLeaseIsComparedAsItWasPrinted(String written, long id) throws ToolFailure {
        assertThat(read("lease(\"a\") = \"" + written + "\"//get a").getCompare(0).getLease())
                .isEqualTo(id);
    }

    @Test
    void aLeaseThatMayBeHexadecimalOrDecimalGetsAWarning() throws ToolFailure {
        assertThat(read("lease(\"a\") = \"1234567890123456\"//get a").getCompare(0).getLease())
                .isEqualTo(1234567890123456L);
        assertThat(errors.toString(UTF_8)).contains("read as decimal", "0x1234567890123456");
    }

    @ParameterizedTest
    @CsvSource({
        "0x1234567890123456, 1311768467284833366",
        "+1234567890123456, 1234567890123456",
        "8234567890123456, 8234567890123456"
    })
    void aLeaseWithAClearBaseGetsNoWarning(String written, long id) throws ToolFailure {
        aLeaseIsComparedAsItWasPrinted(written, id);
        assertThat(errors.size()).isZero();
    }

    @Test
    void theRequestsForFailureMayBeLeftOut() throws ToolFailure {
        assertThat(read("/put a 1")).isEqualTo(read("/put a 1///"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    ''                       | ended before the first request
                    mod("a") > "0"/          | ended before the first request
                    put a 1/                 | line 1: an empty line must come before the requests
                    /mod("a") > "0"//put a 1 | line 2: comparisons must come before the first empty line
                    mod("a") > 0             | line 1: expected a comparison such as
                    mod("a") == "0"          | line 1: the operators are
                    mod("a") = "1.5"         | line 1: mod is compared with a decimal number
                    modified("a") = "1"      | line 1: the targets are
                    /put a 1/set a 1         | line 3: expected get, put or del
                    /get a --prefx           | line 2: unknown flag: --prefx
                    """)
    void aMistakeIsNamed(String text, String cause) {
        assertThatThrownBy(() -> read(text)).hasMessageContaining(cause);
    }

    @Test
    void utf16IsNamed() {
        assertThatThrownBy(() -> read("\nput a 1\n\n\n".getBytes(UTF_16)))
                .hasMessageContaining("UTF-16");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    /put a two words///                   | ignores "words"
                    /put a 1///get a/                     | what follows is ignored
                    c("a") = "0" && c("b") = "0"//get a/// | ignored: && c("b") = "0"
                    """)
    void whatIsIgnoredIsNamed(String text, String warning) throws ToolFailure {
        assertThat(read(text).getSuccessCount()).isOne();
        assertThat(errors.toString(UTF_8)).contains(warning);
    }
}
