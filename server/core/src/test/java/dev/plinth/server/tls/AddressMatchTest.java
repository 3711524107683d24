package dev.plinth.server.tls;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AddressMatchTest {
    private static final InetAddress REMOTE = InetAddress.ofLiteral("10.1.2.3");

    private static boolean fits(String host, String... namesOfRemote) {
        return new AddressMatch(List.of(host), List.of())
                .matches(
                        REMOTE,
                        new ReverseDns() {
                            @Override
                            public String canonicalName(InetAddress address) {
                                return address.getHostAddress();
                            }

                            @Override
                            public List<String> allNames(InetAddress address) {
                                return List.of(namesOfRemote);
                            }
                        });
    }

    /** Like in etcd, the wildcard matches any number of labels. */
    @ParameterizedTest
    @CsvSource({
        "*.etcd.default.svc.cluster.local, e-0.etcd.default.svc.cluster.local., true",
        "*.default.svc.cluster.local, e-0.etcd.default.svc.cluster.local., true",
        "*.etcd.default.svc.cluster.local, e-0.other.default.svc.cluster.local., false",
        "*.etcd.default.svc.cluster.local, etcd.default.svc.cluster.local., false",
    })
    void wildcardMatchesAllSubdomains(String pattern, String name, boolean expected) {
        assertThat(fits(pattern, name)).isEqualTo(expected);
    }

    @Test
    void oneMatchingNameIsEnough() {
        assertThat(
                        fits(
                                "*.etcd.svc",
                                "10-1-2-3.metrics.svc.",
                                "10-1-2-3.etcd-client.svc.",
                                "e-0.etcd.svc."))
                .isTrue();
    }

    @Test
    void reverseLookupUsesTheReversedAddress() {
        assertThat(ReverseDns.ptrQueryName(REMOTE)).isEqualTo("3.2.1.10.in-addr.arpa");
        assertThat(ReverseDns.ptrQueryName(InetAddress.ofLiteral("2001:db8::1")))
                .isEqualTo(
                        "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa");
    }
}
