/** Decodes values that Kubernetes stores into readable text. */
@NullMarked
package dev.plinth.tools.decode;

import org.jspecify.annotations.NullMarked;
