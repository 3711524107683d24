/**
 * Sets up TLS connections in the same way for members, proxies, tools and the Java client.
 *
 * <p>A {@link dev.plinth.server.handshake.TlsProfile} describes one side of a connection. {@link
 * dev.plinth.server.handshake.ReloadingTlsContext} reads its files, reloads them when they change,
 * and makes Netty's contexts, which check certificates with {@link dev.plinth.server.x509}. {@link
 * dev.plinth.server.handshake.DialingSslContext} adds what the connecting side needs.
 */
@NullMarked
package dev.plinth.server.handshake;

import org.jspecify.annotations.NullMarked;
