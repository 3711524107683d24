package dev.plinth.pagestore.tree;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import java.lang.foreign.MemorySegment;
import org.junit.jupiter.api.Test;

class ElementsTest {
    /** The format allows this, although neither bbolt nor we write such pages. */
    @Test
    void dataWithGapsAndInAnotherOrderIsPacked() {
        MemorySegment source = MemorySegment.ofArray(new byte[100]);
        source.asSlice(48).copyFrom(MemorySegment.ofArray("c3--a1b22".getBytes(US_ASCII)));
        LeafPage.writeElement(source, 0, 0, 52, 1, 1);
        LeafPage.writeElement(source, 16, 0xFF, 54 - 16, 1, 2);
        LeafPage.writeElement(source, 32, 0, 48 - 32, 1, 1);
        MemorySegment target = MemorySegment.ofArray(new byte[100]);

        assertThat(Elements.copy(true, source, 0, 3, target, 8, 60)).isEqualTo(67);

        assertThat(Bytes.copy(target, 60, 7)).asString(US_ASCII).isEqualTo("a1b22c3");
        assertThat(LeafPage.keyOffset(target, 8)).isEqualTo(60);
        assertThat(LeafPage.keyOffset(target, 24)).isEqualTo(62);
        assertThat(LeafPage.keyOffset(target, 40)).isEqualTo(65);
        assertThat(LeafPage.flags(target, 24)).isEqualTo(LeafPage.BUCKET_FLAG);
    }
}
