package dev.plinth.pagestore.typed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class CodecTest {
    private static <T> void assertAscending(Codec<T> codec, List<T> values) {
        List<byte[]> encoded = values.stream().map(codec::encode).toList();
        assertThat(encoded.stream().map(codec::decode).toList()).isEqualTo(values);
        for (int i = 1; i < values.size(); i++) {
            assertThat(Arrays.compareUnsigned(encoded.get(i - 1), encoded.get(i)))
                    .as("%s before %s", values.get(i - 1), values.get(i))
                    .isNegative();
        }
    }

    @Test
    void bytesKeepTheOrderOfTheValues() {
        assertAscending(
                Codec.INT, List.of(Integer.MIN_VALUE, -256, -1, 0, 255, 256, Integer.MAX_VALUE));
        assertAscending(
                Codec.LONG, List.of(Long.MIN_VALUE, -256L, -1L, 0L, 255L, 256L, Long.MAX_VALUE));
        assertAscending(
                Codec.DOUBLE,
                List.of(
                        Double.NEGATIVE_INFINITY,
                        -2.5,
                        -1.0,
                        -Double.MIN_VALUE,
                        -0.0,
                        0.0,
                        Double.MIN_VALUE,
                        2.5,
                        Double.POSITIVE_INFINITY,
                        Double.NaN));
        assertAscending(Codec.STRING, List.of("", "\0", "a", "a\0", "b", "é", "\uFFFD", "😀"));
    }

    /** Files outlive releases. */
    @Test
    void numbersHaveTheDocumentedBytes() {
        assertThat(Codec.INT.encode(258)).asHexString().isEqualTo("80000102");
        assertThat(Codec.LONG.encode(-2L)).asHexString().isEqualTo("7FFFFFFFFFFFFFFE");
        assertThat(Codec.DOUBLE.encode(1.0)).asHexString().isEqualTo("BFF0000000000000");
    }

    @Test
    void rejectsWhatCannotBeConvertedBack() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Codec.LONG.decode(new byte[9]))
                .withMessage("expected a number of 8 bytes, but found 9");
        assertThatIllegalArgumentException().isThrownBy(() -> Codec.INT.decode(new byte[3]));
        assertThatIllegalArgumentException().isThrownBy(() -> Codec.STRING.decode(new byte[] {-1}));
        assertThatIllegalArgumentException().isThrownBy(() -> Codec.STRING.encode("a\uD800"));
    }
}
