package dev.plinth.server.boot.discovery;

import java.io.IOException;
import java.net.InetAddress;
import java.util.List;

/** The DNS lookups that discovery needs. Tests use a fake implementation. */
public interface NameService {
    /**
     * A server that offers a service.
     *
     * @param host host name, without the final dot
     * @param priority lower ones should be used first
     * @param weight share of the clients among targets of the same priority
     */
    record Target(String host, int port, int priority, int weight) {
        public Target(String host, int port) {
            this(host, port, /* priority= */ 0, /* weight= */ 0);
        }
    }

    /**
     * The SRV records of a name, in the order of the response.
     *
     * @throws IOException if there are none or no server responds
     */
    List<Target> srvRecords(String name) throws IOException;

    /**
     * The addresses of a host.
     *
     * @throws IOException if there are none or no server responds
     */
    List<InetAddress> addresses(String host) throws IOException;
}
