package dev.plinth.server.observability;

/** One time series of a metric: the data for one name and one combination of label values. */
sealed interface Series permits Counter, Gauge, Histogram, Sampled {}
