/** The results of a comparison: tables of medians, ranges and ratios, and files of ratios. */
@NullMarked
package dev.plinth.lab.tables;

import org.jspecify.annotations.NullMarked;
