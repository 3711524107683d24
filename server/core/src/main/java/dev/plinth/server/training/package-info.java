/**
 * The members that {@code plinth train} runs to record which classes and methods a server needs.
 */
@NullMarked
package dev.plinth.server.training;

import org.jspecify.annotations.NullMarked;
