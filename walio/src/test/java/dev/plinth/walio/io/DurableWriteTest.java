package dev.plinth.walio.io;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DurableWriteTest {
    @ParameterizedTest
    @CsvSource({
        "ext4, 0xef53, true",
        "xfs, 0x58465342, true",
        "btrfs, 0x9123683e, true",
        "zfs, 0x2fc12fc1, false",
        "9p, 0x01021997, false",
        "nfs, 0x6969, false"
    })
    void onlyFileSystemsThatSyncAreTrusted(String name, String magic, boolean isKnown) {
        assertThat(DurableWrite.honoursDsync(Long.decode(magic))).as(name).isEqualTo(isKnown);
    }
}
