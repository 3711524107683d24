/**
 * Checks the consistency of a whole database file: each page must be either reached exactly once or
 * free, and keys must be in order. It only reads, and continues after a finding as far as the file
 * allows. Findings that bbolt also reports use bbolt's texts.
 */
@NullMarked
package dev.plinth.pagestore.check;

import org.jspecify.annotations.NullMarked;
