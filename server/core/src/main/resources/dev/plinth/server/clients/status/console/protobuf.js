// Protobuf messages of unknown type, as `plinth ctl get --decode k8s` shows unknown kinds: fields by their numbers.

const DEPTH_MAX = 64;

/** The bytes as text, if they are UTF-8 without control characters but for white space. */
export function plainText(array) {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(array);
    return /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** All fields of a message: number to a list of big integers and arrays of bytes. Undefined if it is none. */
export function fieldsOf(message) {
  const fields = new Map();
  let at = 0;
  const number = (bytes) => {
    let value = 0n;
    for (let i = 0; i < bytes; i++) value += BigInt(message[at + i] ?? 0) << BigInt(8 * i);
    at += bytes;
    return BigInt.asIntN(8 * bytes, value);
  };
  const varint = () => {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      if (at >= message.length) return undefined;
      const one = message[at++];
      value += BigInt(one & 127) << shift;
      if (one < 128) return BigInt.asIntN(64, value);
    }
    return undefined;
  };
  while (at < message.length) {
    const tag = varint();
    if (tag === undefined || tag < 8n || tag > 0xffffffffn) return undefined;
    const kind = Number(tag & 7n);
    let value;
    if (kind === 0) value = varint();
    else if (kind === 1) value = number(8);
    else if (kind === 5) value = number(4);
    else if (kind === 2) {
      const length = varint();
      if (length === undefined || length < 0n || length > BigInt(message.length - at)) return undefined;
      value = message.subarray(at, at += Number(length));
    }
    if (value === undefined || at > message.length) return undefined;
    const name = Number(tag >> 3n);
    if (!fields.has(name)) fields.set(name, []);
    fields.get(name).push(value);
  }
  return fields;
}

function readable(value, depth) {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  const text = plainText(value);
  // A message may look like text that begins with a newline: that is the tag of field 1.
  if (text !== undefined && !text.startsWith('\n')) return text;
  const message = depth < DEPTH_MAX ? fieldsOf(value) : undefined;
  if (message) return tree(message, depth + 1);
  return text ?? { base64: btoa([...value].map((one) => String.fromCharCode(one)).join('')) };
}

/** A message as an object with the numbers of fields as names; a field that is repeated is a list. */
export function tree(fields, depth = 0) {
  return Object.fromEntries([...fields].map(([number, values]) => {
    const all = values.map((value) => readable(value, depth));
    return [number, all.length === 1 ? all[0] : all];
  }));
}
