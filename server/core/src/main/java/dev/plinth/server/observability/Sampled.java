package dev.plinth.server.observability;

import java.util.function.DoubleSupplier;

/** A value that a function returns when someone reads the metrics. */
record Sampled(DoubleSupplier value) implements Series {}
