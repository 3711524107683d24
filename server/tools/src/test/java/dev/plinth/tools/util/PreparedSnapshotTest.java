package dev.plinth.tools.util;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PreparedSnapshotTest {
    @ParameterizedTest
    @CsvSource({
        "file:///backup/, file:///backup/keyspaces/shop",
        "s3://b/prod?endpoint=http://h/, s3://b/prod/keyspaces/shop?endpoint=http://h/",
        "s3://keyspaces/prod, s3://keyspaces/prod/keyspaces/shop",
        "s3://b/keyspaces/other/, s3://b/keyspaces/other/"
    })
    void aKeyspaceHasItsBackupBelowThatOfTheCluster(String given, String expected) {
        assertThat(PreparedSnapshot.keyspaceBackupUrl("shop", given)).isEqualTo(expected);
    }
}
