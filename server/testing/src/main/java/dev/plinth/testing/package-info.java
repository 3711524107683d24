/**
 * Runs Plinth members inside a test's JVM: without containers, extra processes or fixed ports.
 * {@link dev.plinth.testing.PlinthServer} is one member or a cluster, and {@link
 * dev.plinth.testing.PlinthExtension} provides one to JUnit tests. You can test any etcd client
 * against them.
 *
 * <p>The jar with the classifier {@code shaded} contains all libraries under other names, so it
 * works whatever versions the project has: see docs/libraries/testing.md.
 *
 * <p>Start the JVM with {@code --enable-native-access=ALL-UNNAMED} to avoid a warning.
 */
@NullMarked
package dev.plinth.testing;

import org.jspecify.annotations.NullMarked;
