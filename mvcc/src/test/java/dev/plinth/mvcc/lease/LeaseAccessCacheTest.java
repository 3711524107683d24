package dev.plinth.mvcc.lease;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.codec.ByteKey;
import dev.plinth.walio.peers.Growth;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Several users attach keys to one lease in turns. */
class LeaseAccessCacheTest {
    @Test
    void eachUserIsCheckedForEachKeyButNotAgainAndAgain() throws Exception {
        Growth.assertLinear(
                300,
                size -> {
                    LeaseAccessCache cache = new LeaseAccessCache();
                    Set<ByteKey> keys = new HashSet<>();
                    Map<Integer, Set<ByteKey>> checkedByUser = new HashMap<>();
                    long checks = 0;
                    for (int i = 0; i < size; i++) {
                        int user = i % 3;
                        Set<ByteKey> checked =
                                checkedByUser.computeIfAbsent(user, _ -> new HashSet<>());
                        for (ByteKey key : cache.uncheckedKeys(user, keys).toList()) {
                            checked.add(key);
                            checks++;
                        }
                        assertThat(checked.size()).isEqualTo(keys.size());
                        cache.recordPassedCheck(user, cache.attachmentCount());
                        assertThat(cache.isFullyCheckedFor(user)).isTrue();
                        ByteKey key = new ByteKey(("k" + i).getBytes(UTF_8));
                        keys.add(key);
                        cache.onKeyAttached(key, keys.size());
                        assertThat(cache.isFullyCheckedFor(user)).isFalse();
                    }
                    return checks;
                });
    }
}
