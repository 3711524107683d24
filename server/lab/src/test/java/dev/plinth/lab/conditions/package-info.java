@NullMarked
package dev.plinth.lab.conditions;

import org.jspecify.annotations.NullMarked;
