package dev.plinth.lab.torture.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import org.junit.jupiter.api.Test;

class NumberedValuesTest {
    @Test
    void valueContainsItsNumber() {
        for (long number = 1; number < 2_000; number++) {
            long written = number * 1_000_000_007L;
            assertThat(NumberedValues.numberOf(NumberedValues.of(written))).isEqualTo(written);
        }
    }

    @Test
    void detectsTruncatedAndChangedValues() {
        byte[] value = NumberedValues.of(5_000_000_000_003L).toByteArray();
        assertThat(value.length).isGreaterThan(20);
        for (int length = 1; length < value.length; length++) {
            assertThat(
                            NumberedValues.numberOf(
                                    Bytes.copyOf(java.util.Arrays.copyOf(value, length))))
                    .isEqualTo(NumberedValues.DAMAGED);
        }
        value[value.length - 1]++;
        assertThat(NumberedValues.numberOf(Bytes.copyOf(value))).isEqualTo(NumberedValues.DAMAGED);
    }
}
