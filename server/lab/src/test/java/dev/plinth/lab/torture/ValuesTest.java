package dev.plinth.lab.torture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import org.junit.jupiter.api.Test;

class ValuesTest {
    @Test
    void valueContainsItsNumber() {
        for (long number = 1; number < 2_000; number++) {
            long written = number * 1_000_000_007L;
            assertThat(Values.number(Values.of(written))).isEqualTo(written);
        }
    }

    @Test
    void detectsTruncatedAndChangedValues() {
        byte[] value = Values.of(5_000_000_000_003L).toByteArray();
        assertThat(value.length).isGreaterThan(20);
        for (int length = 1; length < value.length; length++) {
            assertThat(Values.number(Bytes.copyOf(java.util.Arrays.copyOf(value, length))))
                    .isEqualTo(Values.DAMAGED);
        }
        value[value.length - 1]++;
        assertThat(Values.number(Bytes.copyOf(value))).isEqualTo(Values.DAMAGED);
    }
}
