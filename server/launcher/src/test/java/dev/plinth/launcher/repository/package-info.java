/**
 * Tests of the repository itself: its house rules, its dependencies, and the scripts in {@code
 * .ci}.
 */
@NullMarked
package dev.plinth.launcher.repository;

import org.jspecify.annotations.NullMarked;
