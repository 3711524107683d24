package dev.plinth.server.observability;

/** The data for one name and one combination of label values. */
sealed interface Series permits Counter, Gauge, Histogram, Sampled {}
