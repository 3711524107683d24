/** Tests of TLS. */
@NullMarked
package dev.plinth.server.tls;

import org.jspecify.annotations.NullMarked;
