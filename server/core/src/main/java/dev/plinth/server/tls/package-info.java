/**
 * TLS for the listeners and for connections to other members: which certificate to send, which ones
 * to accept, and further checks.
 *
 * <p>{@link dev.plinth.server.config.TlsSettings} contains the settings from the flags. {@link
 * dev.plinth.server.tls.ServerTls} and {@link dev.plinth.server.tls.ClientTls} add the handlers to
 * a connection's pipeline. All files are read for every handshake, so a change applies to the next
 * connection. A connection never falls back to plain text: if something is unreadable or not
 * accepted, it is closed.
 *
 * <p>Handlers run on their connection's event loop. DNS lookups run on another thread.
 */
@NullMarked
package dev.plinth.server.tls;

import org.jspecify.annotations.NullMarked;
