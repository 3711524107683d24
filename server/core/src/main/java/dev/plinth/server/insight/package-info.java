/**
 * The service behind {@code plinth ctl du}, {@code top} and {@code doctor}. etcd does not have it,
 * and its own services stay as they are.
 */
@NullMarked
package dev.plinth.server.insight;

import org.jspecify.annotations.NullMarked;
