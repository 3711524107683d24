/**
 * Which certificates are accepted. The verdicts are those of Go, and so of etcd and etcdctl. The
 * JDK's own differ in both directions.
 *
 * <p>{@link dev.plinth.server.x509.Authorities} verifies chains. The JDK parses certificates and
 * checks signatures. Bouncy Castle parses name constraints, and is only loaded for a CA that has
 * them. Everything is thread-safe.
 */
@NullMarked
package dev.plinth.server.x509;

import org.jspecify.annotations.NullMarked;
