// Keys and values as a person reads them.

import { fieldsOf, tree } from './protobuf.js';

export const bytesOf = (base64) => Uint8Array.from(atob(base64 || ''), (letter) => letter.charCodeAt(0));
export const base64Of = (array) => {
  let text = '';
  for (const one of array) text += String.fromCharCode(one);
  return btoa(text);
};

const hex = (array) => [...array].map((one) => one.toString(16).padStart(2, '0')).join(' ');
const SHOWN_BYTES_MAX = 65536;

function strict(array) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(array);
  } catch {
    return undefined;
  }
}

const utf8 = (text) => new TextEncoder().encode(text);
const hexEscapes = (array) => [...array].map((one) => '\\x' + one.toString(16).padStart(2, '0')).join('');

// Characters that draw nothing, or look like a space, except the space and the newline.
const INVISIBLE = /(?![ \n])[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/u;

/** Escapes what a reader cannot see, and each second way to write a letter, such as e with a separate accent. */
function withEscapes(text) {
  return text.replace(/[^][\p{M}\u1160-\u11ff]*/gu, (letter) => {
    const isUsual = letter === letter.normalize();
    return [...letter].map((one) => (one === '\\' ? '\\\\'
      : INVISIBLE.test(one) || (!isUsual && one > '~') ? hexEscapes(utf8(one)) : one)).join('');
  });
}

/** Escapes a space at either end of a name. */
export const withEnds = (name) => name.replace(/^ | $/g, '\\x20');

/** A key as text, with \xNN for bytes that are no visible text, and \\ for a backslash. */
export function keyText(array) {
  const plain = strict(array);
  return withEnds(plain !== undefined ? withEscapes(plain).replaceAll('\n', '\\x0a')
    : [...array].map((one) => (one === 92 ? '\\\\' : one > 31 && one < 127 ? String.fromCharCode(one) : hexEscapes([one]))).join(''));
}

export const nameText = (name) => keyText(utf8(name));

/** The bytes for a text from keyText. A backslash that begins no escape stands for itself. */
export const keyBytes = (text) => Uint8Array.from(text.split(/(\\\\|\\x[\da-fA-F]{2})/).flatMap(
  (part, at) => (at % 2 === 0 ? [...utf8(part)] : part === '\\\\' ? [92] : [parseInt(part.slice(2), 16)])));

/** A text of several lines. It gets escapes only if it would otherwise look like another text. */
function shown(kind, size, text) {
  const escaped = withEscapes(text).replace(/ $/gm, '\\x20').replace(/\n$/, '\\x0a');
  return escaped === text.replaceAll('\\', '\\\\') ? { kind: `${kind}, ${size}`, text }
    : { kind: `${kind}, ${size}, with escapes`, text: escaped };
}

const INDENTS_MAX = 32;

/**
 * Indents valid JSON, and keeps each number, string and field as it is written. JSON that has white
 * space of its own keeps that instead, and so does JSON that is nested too deeply.
 */
function indented(json) {
  let depth = 0, isKept = false;
  const newLine = () => '\n' + '  '.repeat(Math.min(depth, INDENTS_MAX));
  const text = json.replace(/"(?:[^"\\]|\\.)*"|\[]|\{}|\n$|[\s[\]{},:]/g, (token, at) => {
    if (token === '[' || token === '{') {
      depth++;
      isKept ||= depth > INDENTS_MAX;
      return token + newLine();
    }
    if (token === ']' || token === '}') {
      depth--;
      return newLine() + token;
    }
    isKept ||= token.trim() === '' && !(token === '\n' && at === json.length - 1);
    return token === ',' ? token + newLine() : token === ':' ? ': ' : token;
  });
  return isKept ? undefined : text;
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
const text = (fields, number) => (last(fields, number) instanceof Uint8Array ? strict(last(fields, number)) ?? keyText(last(fields, number)) : '');

const METADATA = { name: 1, generateName: 2, namespace: 3, uid: 5, resourceVersion: 6 };

function pairs(fields, number) {
  const entries = (fields.get(number) ?? []).map((entry) => fieldsOf(entry));
  return entries.length ? Object.fromEntries(entries.map((entry) => [text(entry, 1), text(entry, 2)])) : undefined;
}

function metadata(fields) {
  const known = {};
  for (const [name, number] of Object.entries(METADATA)) known[name] = text(fields, number) || undefined;
  const seconds = Number(last(message(fields, 8), 1) ?? 0);
  if (seconds > 0 && seconds < 2 ** 40) known.creationTimestamp = new Date(seconds * 1000).toISOString();
  return { ...known, labels: pairs(fields, 11), annotations: pairs(fields, 12) };
}

// Kubernetes keeps protobuf behind four bytes of magic: 1 { 1 apiVersion, 2 kind }, 2 the object, in which
// 1 is its metadata. What else there is depends on the kind, and is shown by the numbers of fields.
function kubernetes(array) {
  if (strict(array.subarray(0, 4)) !== 'k8s\0') return undefined;
  const envelope = fieldsOf(array.subarray(4));
  const type = message(envelope, 1), object = message(envelope, 2);
  if (!type || !object) return undefined;
  const apiVersion = text(type, 1), kind = text(type, 2), meta = message(object, 1);
  const name = [text(meta, 3), text(meta, 1)].filter(Boolean).join('/');
  const summary = { apiVersion, kind, metadata: meta && metadata(meta), fields: tree(object) };
  return { kind: nameText(`Kubernetes ${apiVersion} ${kind}${name ? ` ${name}` : ''}`), text: JSON.stringify(summary, null, 2) };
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
  if (object) {
    const cut = object.text.length > SHOWN_BYTES_MAX ? `, the first ${SHOWN_BYTES_MAX} characters` : '';
    return shown(object.kind, size + cut, object.text.slice(0, SHOWN_BYTES_MAX));
  }
  if (array.length > SHOWN_BYTES_MAX) {
    return { kind: `${size}, the first ${SHOWN_BYTES_MAX}`, text: dump(array.subarray(0, SHOWN_BYTES_MAX)) };
  }
  const plain = strict(array);
  if (plain === undefined || /[\u0000-\u0008\u000e-\u001f]/.test(plain)) return { kind: `Binary, ${size}`, text: dump(array) };
  if (!isJsonDocument(plain)) return shown('Text', size, plain);
  const text = indented(plain);
  return text === undefined ? shown('JSON as stored', size, plain) : shown('JSON', size, text);
}

function isJsonDocument(text) {
  try {
    const json = JSON.parse(text);
    return json !== null && typeof json === 'object';
  } catch {
    return false;
  }
}
