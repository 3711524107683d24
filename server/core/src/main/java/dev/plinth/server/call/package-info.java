/**
 * What every gRPC call of a client goes through: decoding, the caller's identity, admission, the
 * memory budget, and the encoded response.
 */
@NullMarked
package dev.plinth.server.call;

import org.jspecify.annotations.NullMarked;
