/**
 * The requests that a Kubernetes API server sends to etcd, and a load made of them. Nothing here
 * needs Kubernetes.
 */
@NullMarked
package dev.plinth.lab.kubernetes;

import org.jspecify.annotations.NullMarked;
