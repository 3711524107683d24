// Keys and values as a person reads them.

import { fieldsOf, tree } from './protobuf.js';

export const bytesOf = (base64) => Uint8Array.from(atob(base64 || ''), (letter) => letter.charCodeAt(0));
export const base64Of = (array) => {
  let text = '';
  for (const one of array) text += String.fromCharCode(one);
  return btoa(text);
};

const lenient = (array) => new TextDecoder().decode(array);
const hex = (array) => [...array].map((one) => one.toString(16).padStart(2, '0')).join(' ');
const SHOWN_BYTES_MAX = 65536;

function strict(array) {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(array);
  } catch {
    return undefined;
  }
}

/** A key as text; bytes that are no text as \xNN. */
export function keyText(array) {
  const plain = strict(array);
  return plain !== undefined && !/[\u0000-\u001f\u007f]/.test(plain) ? plain
    : [...array].map((one) => (one > 31 && one < 127 ? String.fromCharCode(one)
      : '\\x' + one.toString(16).padStart(2, '0'))).join('');
}

/** The end of the range of all keys that begin so; one zero byte: no end. */
export function prefixEnd(array) {
  const end = [...array];
  while (end.length && end[end.length - 1] === 255) end.pop();
  if (!end.length) return Uint8Array.of(0);
  end[end.length - 1]++;
  return Uint8Array.from(end);
}

const last = (fields, number) => fields?.get(number)?.at(-1);
const message = (fields, number) => (last(fields, number) instanceof Uint8Array ? fieldsOf(last(fields, number)) : undefined);
const text = (fields, number) => (last(fields, number) instanceof Uint8Array ? lenient(last(fields, number)) : '');

const METADATA = { name: 1, generateName: 2, namespace: 3, uid: 5, resourceVersion: 6 };

function pairs(fields, number) {
  const entries = (fields.get(number) ?? []).map((entry) => fieldsOf(entry));
  return entries.length ? Object.fromEntries(entries.map((entry) => [text(entry, 1), text(entry, 2)])) : undefined;
}

function metadata(fields) {
  const shown = {};
  for (const [name, number] of Object.entries(METADATA)) shown[name] = text(fields, number) || undefined;
  const seconds = Number(last(message(fields, 8), 1) ?? 0);
  if (seconds > 0 && seconds < 2 ** 40) shown.creationTimestamp = new Date(seconds * 1000).toISOString();
  return { ...shown, labels: pairs(fields, 11), annotations: pairs(fields, 12) };
}

// Kubernetes keeps protobuf behind four bytes of magic: 1 { 1 apiVersion, 2 kind }, 2 the object, in which
// 1 is its metadata. What else there is depends on the kind, and is shown by the numbers of fields.
function kubernetes(array) {
  if (lenient(array.subarray(0, 4)) !== 'k8s\0') return undefined;
  const envelope = fieldsOf(array.subarray(4));
  const type = message(envelope, 1), object = message(envelope, 2);
  if (!type || !object) return undefined;
  const apiVersion = text(type, 1), kind = text(type, 2), meta = message(object, 1);
  const name = [text(meta, 3), text(meta, 1)].filter(Boolean).join('/');
  const shown = { apiVersion, kind, metadata: meta && metadata(meta), fields: tree(object) };
  return { kind: `Kubernetes ${apiVersion} ${kind}${name ? ` ${name}` : ''}`, text: JSON.stringify(shown, null, 2) };
}

function dump(array) {
  const lines = [];
  for (let at = 0; at < array.length; at += 16) {
    const part = array.subarray(at, at + 16);
    const letters = [...part].map((one) => (one > 31 && one < 127 ? String.fromCharCode(one) : '.')).join('');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${hex(part).padEnd(47)}  ${letters}`);
  }
  return lines.join('\n');
}

/** What a value is, and its text. */
export function decoded(array) {
  const size = `${array.length} bytes`;
  const object = kubernetes(array);
  if (object) return { kind: `${object.kind}, ${size}`, text: object.text.slice(0, SHOWN_BYTES_MAX) };
  if (array.length > SHOWN_BYTES_MAX) {
    return { kind: `${size}, the first ${SHOWN_BYTES_MAX}`, text: dump(array.subarray(0, SHOWN_BYTES_MAX)) };
  }
  const plain = strict(array);
  if (plain === undefined || /[\u0000-\u0008\u000e-\u001f]/.test(plain)) return { kind: `Binary, ${size}`, text: dump(array) };
  try {
    const json = JSON.parse(plain);
    // A number alone would lose digits, and is text as well.
    if (json !== null && typeof json === 'object') return { kind: `JSON, ${size}`, text: JSON.stringify(json, null, 2) };
  } catch { /* text */ }
  return { kind: `Text, ${size}`, text: plain };
}
