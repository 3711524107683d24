/**
 * The results of a comparison: the rounds that collect them, tables of medians, ranges and ratios,
 * and files of ratios.
 */
@NullMarked
package dev.plinth.lab.tables;

import org.jspecify.annotations.NullMarked;
