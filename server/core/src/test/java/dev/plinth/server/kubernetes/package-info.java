/** Runs Kubernetes' real API server on top of members. */
@NullMarked
package dev.plinth.server.kubernetes;

import org.jspecify.annotations.NullMarked;
