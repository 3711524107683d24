package dev.plinth.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class GoNumbersTest {
    @ParameterizedTest
    @CsvSource({
        "0, 0",
        "1_000, 1000",
        "-1_0, -10",
        "0x_1, 1",
        "0X1_f, 31",
        "0b_1, 1",
        "0o_7, 7",
        "0_7, 7",
        "017, 15"
    })
    void underscoresMaySeparateDigits(String text, long value) throws CommandFailure {
        assertThat(GoNumbers.parseInt(text)).isEqualTo(value);
    }

    @ParameterizedTest
    @ValueSource(strings = {"1__0", "_1", "1_", "0_", "0x", "0x_", "0__1", "0_x1", "08", "1_0x"})
    void otherTextIsRefused(String text) {
        assertThatThrownBy(() -> GoNumbers.parseInt(text))
                .hasMessage("strconv.ParseInt: parsing \"" + text + "\": invalid syntax");
    }

    @ParameterizedTest
    @CsvSource({
        "1., 1",
        "-.5E+1, -5",
        "1_0.2_5e0_1, 102.5",
        "0x_1.8p1, 3",
        "1e-999, 0",
        "inf, Infinity",
        "-INF, -Infinity",
        "+infinity, Infinity",
        "nan, NaN"
    })
    void floatsHaveTheSyntaxOfGo(String text, Double value) throws CommandFailure {
        assertThat(Double.valueOf(GoNumbers.parseFloat(text))).isEqualTo(value);
    }

    @ParameterizedTest
    @ValueSource(strings = {"1f", "1D", "0x1p1f", "0x1", "+NaN", "infi", "1_.0", "1e", ".", " 1"})
    void otherFloatsAreRefused(String text) {
        assertThatThrownBy(() -> GoNumbers.parseFloat(text))
                .hasMessage("strconv.ParseFloat: parsing \"" + text + "\": invalid syntax");
    }

    @ParameterizedTest
    @ValueSource(strings = {"1e309", "-0x1p1024"})
    void floatsThatOverflowAreRefused(String text) {
        assertThatThrownBy(() -> GoNumbers.parseFloat(text))
                .hasMessage("strconv.ParseFloat: parsing \"" + text + "\": value out of range");
    }
}
