/**
 * Decides which certificates are accepted, by the rules of Go and thus of etcd and etcdctl. The
 * JDK's own rules accept some that Go refuses, and refuse some that Go accepts.
 *
 * <p>{@link dev.plinth.server.x509.Authorities} verifies chains. The JDK parses certificates and
 * checks signatures. Bouncy Castle parses name constraints, and is only loaded for a CA that has
 * them. Everything is thread-safe.
 */
@NullMarked
package dev.plinth.server.x509;

import org.jspecify.annotations.NullMarked;
