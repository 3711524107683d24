/**
 * The only code that uses the libraries for zstd, encryption and S3. It is loaded when a backup is
 * made or read.
 */
@NullMarked
package dev.plinth.server.backup.libraries;

import org.jspecify.annotations.NullMarked;
