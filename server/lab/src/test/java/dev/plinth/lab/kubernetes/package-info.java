/** The storage contract of a Kubernetes API server, tested with Plinth and the real etcd. */
@NullMarked
package dev.plinth.lab.kubernetes;

import org.jspecify.annotations.NullMarked;
