package dev.plinth.server.state.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class KeyRangesTest {
    private static KeyRanges.Range range(String text) {
        String[] ends = text.split("-", -1);
        String end = ends.length == 1 ? "" : ends[1].equals("*") ? "\0" : ends[1];
        return KeyRanges.Range.of(ByteString.copyFromUtf8(ends[0]), ByteString.copyFromUtf8(end));
    }

    /**
     * Permissions separated by spaces, and the requested range. {@code a} is a single key, {@code
     * a-*} is open-ended.
     */
    @ParameterizedTest
    @CsvSource({
        "a, a, true",
        "a, b, false",
        "a, a-b, false",
        "a-c, a-c, true",
        "a-c, b, true",
        "a-c, c, false",
        "a-c c-f, b-e, true",
        "c-f a-c, b-e, true",
        "a-c d-f, b-e, false",
        "a-c, a-*, false",
        "a-*, b-*, true",
        "a-*, z, true",
        "b-*, a-*, false",
        "a-c b-*, a-*, true",
        "a-f b-c, a-e, true",
        "b-c, a, false",
        "a-c, e-b, false",
        "a-f, e-b, true",
        "c-d e-z, k-b, false",
        "e-z c-d, k-b, true",
        "a-b c-d e-z, k-d, true",
        "a-b c-d e-z, k-c, false"
    })
    void anIntervalIsCoveredByContiguousPermissions(
            String permissions, String wanted, boolean covered) {
        List<KeyRanges.Range> granted =
                List.of(permissions.split(" ")).stream().map(KeyRangesTest::range).toList();
        KeyRanges ranges = KeyRanges.of(granted);
        assertThat(
                        wanted.contains("-")
                                ? ranges.covers(range(wanted))
                                : ranges.contains(ByteString.copyFromUtf8(wanted)))
                .isEqualTo(covered);
    }
}
