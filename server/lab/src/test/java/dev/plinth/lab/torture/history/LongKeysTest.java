package dev.plinth.lab.torture.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import org.junit.jupiter.api.Test;

class LongKeysTest {
    private final String name = LongKeys.name(300, 'a');

    @Test
    void aShortNameStandsForALongKey() {
        assertThat(LongKeys.key(name).size()).isEqualTo(312);
        assertThat(LongKeys.name(LongKeys.key(name))).isEqualTo(name).hasSize(13);
    }

    @Test
    void aDamagedKeyHasAnotherName() {
        String key = LongKeys.key(name).utf8();
        assertThat(LongKeys.name(Bytes.of(key.replaceFirst("~~", "~")))).isNotEqualTo(name);
        assertThat(LongKeys.name(Bytes.of(key.replaceFirst("~~", "~x")))).isNotEqualTo(name);
    }
}
