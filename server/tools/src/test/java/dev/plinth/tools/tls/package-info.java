/** Compares verdicts on certificates with those of etcd and etcdctl, and rotates a CA. */
@NullMarked
package dev.plinth.tools.tls;

import org.jspecify.annotations.NullMarked;
