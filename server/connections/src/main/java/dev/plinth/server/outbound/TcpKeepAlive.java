package dev.plinth.server.outbound;

import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioChannelOption;
import java.util.function.BiConsumer;
import jdk.net.ExtendedSocketOptions;

/**
 * Makes the kernel probe an idle connection after 30 s and then every 15 s, as etcd does. By
 * default, it would notice a vanished machine only after two hours.
 */
public final class TcpKeepAlive {
    private static final int IDLE_SECONDS = 30;
    private static final int INTERVAL_SECONDS = 15;

    private TcpKeepAlive() {}

    /**
     * Sets the times of the probes. The caller switches {@code SO_KEEPALIVE} on.
     *
     * @param channelType the type of the connection, or of the socket that accepts it
     */
    public static void setTimes(
            Class<?> channelType, BiConsumer<ChannelOption<Integer>, Integer> options) {
        if (channelType.getSimpleName().startsWith("Epoll")) {
            // Only the server has Netty's classes for epoll, so their options are found by name.
            String prefix = channelType.getPackageName() + ".EpollChannelOption#";
            options.accept(ChannelOption.valueOf(prefix + "TCP_KEEPIDLE"), IDLE_SECONDS);
            options.accept(ChannelOption.valueOf(prefix + "TCP_KEEPINTVL"), INTERVAL_SECONDS);
        } else if (ModuleLayer.boot().findModule("jdk.net").isPresent()) {
            options.accept(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), IDLE_SECONDS);
            options.accept(
                    NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL), INTERVAL_SECONDS);
        }
    }
}
