/**
 * The engine of the client, which handles connections, TLS, logins, calls and retries. {@link
 * dev.plinth.client.PlinthClient} and the command-line tools both use this package.
 *
 * <p>It is not part of the client's API and may change in any version.
 */
@NullMarked
package dev.plinth.client.engine;

import org.jspecify.annotations.NullMarked;
